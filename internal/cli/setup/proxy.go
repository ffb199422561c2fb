package setup

import (
	"fmt"
	"net"
	"strconv"
)

// The block names no certificate: nginx would refuse its whole configuration while that file is missing, and so would certbot.
const nginxBlock = `    server {
        %[1]s
        server_name %[2]s;
        location / {
            proxy_pass http://%[3]s;
            proxy_http_version 1.1;
            proxy_set_header Host $host;
            proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
            proxy_set_header Upgrade $http_upgrade;
            proxy_set_header Connection "upgrade";
            proxy_read_timeout 1h;
        }
    }`

const certbotStep = `Point %[1]s at this server, and let certbot add HTTPS to that block (apt install python3-certbot-nginx):

    certbot --nginx -d %[1]s

If you have a certificate for this name, skip certbot. `

const ownCertificateStep = "In the `listen` lines, replace `80` with `443 ssl`. Add `ssl_certificate` and `ssl_certificate_key` " +
	"with the paths of your certificate, and run `systemctl reload nginx`."

const caddyStep = "For Caddy, add this to the Caddyfile instead, and run `systemctl reload caddy`:" + `

    %s {
        reverse_proxy %s
    }`

// proxySteps end with HTTPS in front of Fjord, and leave the web server's configuration valid after each step.
func (s Summary) proxySteps() string {
	c := s.Config
	upstream := net.JoinHostPort(c.IP.String(), strconv.Itoa(c.Port))
	listen := "listen 80;"
	if !s.NoIPv6 {
		listen += "\n        listen [::]:80;"
	}

	steps := "For nginx, save this as /etc/nginx/conf.d/fjord.conf:\n\n" + fmt.Sprintf(nginxBlock, listen, c.Domain, upstream) + "\n\n"
	if s.certbotCanHelp() {
		steps += fmt.Sprintf(certbotStep, c.Domain)
	}
	return steps + ownCertificateStep + "\n\n" + fmt.Sprintf(caddyStep, c.Host, upstream)
}

func (s Summary) certbotCanHelp() bool {
	return !isAddress(s.Config.Domain) && !isPrivateName(s.Config.Domain)
}
