# Starts a stand-in for a company's HTTP proxy. Such a proxy forwards nothing to the inside, and the lab has no outside, so
# it refuses every request. Follows prepare.sh.
cat >/usr/local/bin/refuse-request <<'END'
#!/bin/sh
sed -n '1w /dev/stderr
/^\r$/q'
printf 'HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n'
END
chmod 0755 /usr/local/bin/refuse-request
cat >/etc/systemd/system/proxy.service <<'END'
[Service]
ExecStart=/usr/bin/socat TCP-LISTEN:3128,fork,reuseaddr EXEC:/usr/local/bin/refuse-request

[Install]
WantedBy=multi-user.target
END
systemctl --quiet enable --now proxy
