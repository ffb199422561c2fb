package setup

import (
	"fmt"
	"net"
	"strconv"
	"strings"
)

// The block names no certificate: nginx would refuse its whole configuration while that file is missing, and so would certbot.
// It has no error log, because nginx appends the URL to messages of every level. It redirects port 80 itself, because
// certbot's redirect is a second block, which logs.
const nginxBlock = `    server {
        %[1]s
        server_name %[2]s;
        # URLs contain tokens, and can be long.
        access_log off;
        error_log /dev/null;
        large_client_header_buffers 4 64k;
        location / {
            if ($scheme = http) { return 301 https://$host$request_uri; }
            proxy_pass http://%[3]s;
            proxy_http_version 1.1;
            proxy_set_header Host $host;
            proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
            proxy_set_header X-Forwarded-Proto $scheme;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection "upgrade";
            proxy_read_timeout 1h;
        }
    }`

const certbotStep = `Point %[1]s at this server, and let certbot add HTTPS to that block (apt install python3-certbot-nginx):

    certbot --nginx --no-redirect -d %[1]s

If you have a certificate for this name, skip certbot. `

const (
	otherAddressStep = "The `listen` lines are those of your other sites. If %s leads to another address of this machine, add that.\n\n"
	httpsListenStep  = "Copy the `listen` lines, and replace `80` with `443 ssl` in the copies. "
	certificateStep  = "Add `ssl_certificate` and `ssl_certificate_key` with the paths of your certificate, and run `systemctl reload nginx`."
)

// Caddy writes the URL of each failed request to its main log, which no site can turn off for itself alone:
// handle_errors would also silence the errors of the other sites. So the filter cuts only the URLs that have a secret.
const caddyStep = "For Caddy, add this at the top of the Caddyfile instead, and run `systemctl reload caddy`. " +
	"If the file begins with a block of global options, move `log` into that:" + `

    {
        # URLs contain tokens.
        log {
            format filter {
                wrap json
                fields {
                    request>uri regexp (access_token=|/signed/).* $1
                }
            }
        }
    }
    %s {
        reverse_proxy %s
    }`

// proxySteps end with HTTPS in front of Fjord, and leave the web server's configuration valid after each step.
func (s Summary) proxySteps() string {
	c := s.Config
	upstream := net.JoinHostPort(c.IP.String(), strconv.Itoa(c.Port))

	return s.nginxSteps(upstream) + "\n\n" + fmt.Sprintf(caddyStep, c.Host, upstream)
}

func (s Summary) nginxSteps(upstream string) string {
	domain := s.Config.Domain
	listen := "listen " + strings.Join(s.nginx.listens(s.NoIPv6), ";\n        listen ") + ";"
	steps := "For nginx, save this as " + s.nginx.file() + ":\n\n" + fmt.Sprintf(nginxBlock, listen, domain, upstream) + "\n\n"

	if s.nginx.namesAnAddress() {
		steps += fmt.Sprintf(otherAddressStep, domain)
	}
	if s.certbotCanHelp() {
		steps += fmt.Sprintf(certbotStep, domain)
	}
	if len(s.nginx.https) == 0 {
		steps += httpsListenStep
	}
	return steps + certificateStep
}

func (s Summary) certbotCanHelp() bool {
	return !isAddress(s.Config.Domain) && !isPrivateName(s.Config.Domain)
}
