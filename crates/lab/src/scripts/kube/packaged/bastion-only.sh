# Lets sshd accept logins only from the bastion. Follows prepare.sh.
bastion=$(getent hosts bastion)
echo "AllowUsers *@${bastion%% *}" >/etc/ssh/sshd_config.d/bastion-only.conf
systemctl restart ssh
