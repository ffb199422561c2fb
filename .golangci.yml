# Modest on purpose: linters that people obey. scripts/lint-go.sh runs them for `make lint`.
version: "2"

run:
  build-tags:
    - nomsgpack
    - interop
    - e2e
    - bench
  timeout: 60m # CI runs it at the lowest priority, beside make verify

linters:
  default: none
  enable:
    - bodyclose
    - errcheck
    - errorlint
    - forbidigo
    - gosec
    - govet
    - ineffassign
    - misspell
    - nolintlint
    - revive
    - staticcheck
    - unparam
    - unused
  settings:
    govet:
      enable:
        - nilness
    revive:
      rules:
        - name: package-comments
        - name: exported
          arguments:
            - disableStutteringCheck # room.RoomCreated is the notification's name
    staticcheck:
      checks: # ST1005: some errors are the original's sentences, byte for byte
        - all
        - -QF*
        - -ST1000
        - -ST1003
        - -ST1005
        - -ST1016
        - -ST1020
        - -ST1021
        - -ST1022
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^fmt\.Print(|f|ln)$
          msg: write to a logger, or to the writer you were given
        - pattern: ^log\.(Print|Fatal|Panic)(|f|ln)$
          msg: log through log/slog
    gosec:
      includes:
        - G101 # credentials in the source
        - G107 # URLs from variables
        - G114 # servers without time-outs
        - G402 # TLS settings
    nolintlint:
      require-explanation: true
      require-specific: true
  exclusions:
    generated: lax
    presets:
      - std-error-handling
    rules:
      - linters: # append functions take what they append to, as those of the standard library do
          - unparam
        text: always receives nil
      - linters: # handlers of an actor's messages have one signature
          - unparam
        text: result 0 \(any\) is always nil
      - linters: # the answer to a websocket's handshake has no body to close
          - bodyclose
        path: (_test\.go$|^internal/testkit/|^test/)
      - linters:
          - errcheck
        path: _test\.go$
        source: \.Close(Now)?\(
      - linters: # errors that come out of channels
          - errcheck
        path: _test\.go$
        text: Error return value is not checked
      - path: _test\.go$
        linters:
          - forbidigo
          - gosec
          - revive
          - unparam
      - path: ^(cmd|internal/cli|examples|internal/config/internal|http/internal|internal/testkit|test)/
        linters:
          - forbidigo

formatters:
  enable:
    - gofmt
