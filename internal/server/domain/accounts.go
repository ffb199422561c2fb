package domain

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"strings"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3/acme"

	"github.com/fjord-media/fjord/internal/config"
)

// accountFiles are an ACME account in certmagic's format.
type accountFiles struct {
	Registration []byte `json:"registration"`
	Key          []byte `json:"key"`
}

func (f accountFiles) parse() (account acme.Account, err error) {
	if err := json.Unmarshal(f.Registration, &account); err != nil {
		return account, err
	}
	if account.Status != acme.StatusValid || account.Location == "" {
		return account, errors.New("the registration is incomplete")
	}
	account.PrivateKey, err = certmagic.PEMDecodePrivateKey(f.Key)
	return account, err
}

// accounts stores the account for FJ_ACME_EMAIL under certmagic's file names.
type accounts struct {
	storage     certmagic.Storage
	log         *slog.Logger
	email, base string
}

func newAccounts(cfg config.Config, storage certmagic.Storage, log *slog.Logger) accounts {
	email := strings.ToLower(strings.TrimSpace(cfg.ACME.Email))
	folder, safe := cmp.Or(email, "default"), certmagic.StorageKeys.Safe
	user, _, _ := strings.Cut(folder, "@")
	return accounts{storage: storage, log: log, email: email, base: path.Join(caFolder(cfg), "users", safe(folder), safe(user))}
}

func (a accounts) load(ctx context.Context) (accountFiles, error) {
	registration, first := a.storage.Load(ctx, a.base+".json")
	key, second := a.storage.Load(ctx, a.base+".key")
	return accountFiles{Registration: registration, Key: key}, cmp.Or(first, second)
}

func (a accounts) save(ctx context.Context, f accountFiles, suffix string) {
	err := cmp.Or(a.storage.Store(ctx, a.base+".key"+suffix, f.Key), a.storage.Store(ctx, a.base+".json"+suffix, f.Registration))
	if err != nil {
		a.log.Warn(fmt.Sprintf("The ACME account is kept in memory only: %v", err))
	}
}

// open returns the stored account, or registers one.
func (a accounts) open(ctx context.Context, register func(context.Context, acme.Account) (acme.Account, error)) (acme.Account, error) {
	files, err := a.load(ctx)
	if err == nil {
		stored, err := files.parse()
		if err == nil {
			return stored, nil
		}
		a.setAside(ctx, "it is damaged: "+err.Error())
	} else if errors.Is(err, fs.ErrPermission) {
		return acme.Account{}, err
	}
	account := acme.Account{TermsOfServiceAgreed: true}
	if a.email != "" {
		account.Contact = []string{"mailto:" + a.email}
	}
	if account.PrivateKey, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return account, err
	}
	if files.Key, err = certmagic.PEMEncodePrivateKey(account.PrivateKey); err != nil {
		return account, err
	}
	if account, err = register(ctx, account); err != nil {
		return account, fmt.Errorf("registering an account: %w", err)
	}
	if files.Registration, err = json.MarshalIndent(account, "", "\t"); err == nil {
		a.save(ctx, files, "")
	}
	return account, err
}

// setAside renames the account's files.
func (a accounts) setAside(ctx context.Context, reason string) {
	if files, err := a.load(ctx); err == nil {
		a.save(ctx, files, ".old")
	}
	a.log.Info(fmt.Sprintf("The ACME account is set aside as %s.*.old, because %s", a.base, reason))
	if err := cmp.Or(a.storage.Delete(ctx, a.base+".json"), a.storage.Delete(ctx, a.base+".key")); err != nil {
		a.log.Warn(fmt.Sprintf("The old ACME account cannot be deleted: %v", err))
	}
}

// adopt switches to another node's account: only the account that ordered a certificate may
// name it in "replaces".
func (a accounts) adopt(ctx context.Context, files accountFiles) {
	own, err := a.load(ctx)
	if _, invalid := files.parse(); invalid != nil || err == nil && bytes.Equal(own.Key, files.Key) {
		return
	}
	if err == nil {
		a.setAside(ctx, "the cluster's certificate belongs to another one")
	}
	a.save(ctx, files, "")
}
