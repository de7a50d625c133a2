#!/bin/sh
# Runs nginx with deploy/proxy/nginx.conf, adapted to the compose file's replicas and secrets, and to an account that
# cannot use privileged ports or system directories. The proxy rules stay in that one file.
set -eu
work=${TMPDIR:-/tmp}

case $SCHEME in
  https) tls='s|/etc/nginx/tls/fleet.pem|/run/secrets/tls_certificate|; s|/etc/nginx/tls/fleet.key|/run/secrets/tls_key|' ;;
  http) tls='s| ssl http2;|;|; /^ *ssl_/d; s|X-Forwarded-Proto $scheme|X-Forwarded-Proto https|' ;;
  *) echo "MYRIARCH_PROXY_SCHEME must be https or http, not \"$SCHEME\"" >&2; exit 78 ;;
esac
if [ "$SCHEME" = http ] && [ -z "$BALANCER" ]; then
  echo "MYRIARCH_PROXY_SCHEME=http needs MYRIARCH_BALANCER: the address or network of the balancer that terminates TLS" >&2
  exit 78
fi

added=${BALANCER:+"set_real_ip_from $BALANCER; real_ip_header X-Forwarded-For;"}
for kind in client_body proxy fastcgi uwsgi scgi; do added="$added ${kind}_temp_path $work/$kind;"; done

sed -e "s|server 10.0.0.11:8080|server $REPLICA_1|; s|server 10.0.0.12:8080|server $REPLICA_2|" \
  -e 's|listen 443 |listen 0.0.0.0:8443 |; s|listen 80;|listen 0.0.0.0:8080;|' \
  -e "s|^pid .*|pid $work/nginx.pid;|; s|^http {|http { $added|" \
  -e "$tls" /compose/nginx.conf >"$work/nginx.conf"
exec nginx -c "$work/nginx.conf" -e stderr -g 'daemon off; error_log stderr;'
