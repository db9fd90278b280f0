# Prepares the hosts of machines.sh for docs/office.md. 192.168.2.14 is a DHCP client, and
# 192.168.2.15 has a static address.

for host in 192.168.2.11 192.168.2.12 192.168.2.13; do
	root=/run/machines/$host/root
	mv $root/run/tools/systemctl $root/run/tools/systemctl-eider
	# This stub also starts the other services, with the users of their units.
	cat > $root/run/tools/systemctl <<'END'
#!/bin/sh -e
case "$*" in *eider* | daemon-reload) exec systemctl-eider "$@" ;; esac
shift
for unit; do
	case $unit in
	unbound) install -o unbound /usr/share/dns/root.key /var/lib/unbound/ && unbound ;;
	dnsmasq) dnsmasq --conf-dir=/etc/dnsmasq.d --no-resolv ;;
	kea-*)
		install -d -o _kea /run/kea /run/lock/kea /var/lib/kea
		setsid run-kea $unit &
		;;
	esac
done < /dev/null >> /var/log/services.log 2>&1
END
	# As with systemd, only a drop-in of the unit restarts Kea.
	cat > $root/run/tools/run-kea <<'END'
#!/bin/sh
program=${1%-server}
until
	rm -f /run/kea/*$program.pid
	KEA_LOCKFILE_DIR=/run/lock/kea setpriv --reuid _kea --regid _kea --init-groups \
		--inh-caps=+net_bind_service,+net_raw --ambient-caps=+net_bind_service,+net_raw $program -c /etc/kea/$program.conf
do
	echo "$1 has failed"
	grep -qsx Restart=on-failure /etc/systemd/system/$1.service.d/*.conf || exit
	sleep 1
done
END
	chmod +x $root/run/tools/systemctl $root/run/tools/run-kea
	mkdir -p $root/etc/dnsmasq.d
done
ssh 192.168.2.11 ip addr add 192.168.2.21/24 dev eth0
ssh 192.168.2.12 ip addr add 192.168.2.22/24 dev eth0
ssh 192.168.2.15 'rm -f /etc/resolv.conf; printf "nameserver 192.168.2.2%s\n" 1 2 > /etc/resolv.conf'

ssh 192.168.2.14 'ip addr flush dev eth0; rm -f /etc/resolv.conf; install /dev/stdin /run/tools/configure' <<'END'
#!/bin/sh
case $reason in
BOUND | REBIND | REBOOT)
	ip -4 addr flush dev eth0
	ip addr add $new_ip_address/$new_subnet_mask dev eth0
	printf 'nameserver %s\n' $new_domain_name_servers > /etc/resolv.conf
	printf 'search %s\noptions timeout:1\n' $new_domain_name >> /etc/resolv.conf
	echo $new_ip_address > /run/address
	;;
EXPIRE) ip -4 addr flush dev eth0 ;;
esac
END
ssh 192.168.2.14 'cat > /etc/dhcp/dhclient.conf' <<'END'
send host-name "laptop";
initial-interval 1;
backoff-cutoff 2;
END
