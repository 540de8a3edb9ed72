# packaging/portable/build defines p2p_version, p2p_root, p2p_check_state and p2p_postrm. The files are complete, so nothing is built.
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w9.gzdio

Name: p2p-admin
Version: %{p2p_version}
Release: 1
Summary: Commands and remote calls on a fleet of machines
License: Apache-2.0 AND MIT AND BSD-2-Clause AND BSD-3-Clause AND BSL-1.0 AND curl AND Zlib AND GPL-3.0-or-later WITH GCC-exception-3.1
AutoReqProv: no
Requires: glibc >= 2.28
Requires: /usr/sbin/useradd
Requires: (tzdata or timezone)
Recommends: python3, ca-certificates
# For services with their own accounts. Not required, so that a machine without a mirror can upgrade.
Recommends: tar, findutils, util-linux

%description
One program runs on every machine. It finds the others, runs the services that
are dropped into a folder, and makes their methods callable from everywhere.
Services in Python and the commands `upgrade` and `patch` need Python 3.9 or later.

%install
cp -a %{p2p_root}/. %{buildroot}
find %{buildroot}/usr -type f ! -path '*/p2p_admin/*' ! -path '*/p2p_client/*' ! -path '*/p2p-admin/*' -printf '/usr/%%P\n' >files

%pre
set -- install
%include %{p2p_check_state}

%posttrans
/usr/libexec/p2p_admin/activate

%preun
if [ "$1" = 0 ] && [ -d /run/systemd/system ]; then
  /usr/libexec/p2p_admin/end-programs
  systemctl stop p2p-admin-root.socket p2p-admin-disks.socket p2p-admin-prometheus.timer p2p-admin-nginx.path 'p2p-admin@*.service'
  systemctl stop p2p-admin-launch.socket p2p-admin-end-programs.service 'p2p-admin-service-*.service'
  rm -f /etc/systemd/system/*.wants/p2p-admin[-@]* /run/p2p-admin-end-programs
fi

%postun
if [ "$1" = 0 ]; then set -- erase; else set -- upgrade; fi
%include %{p2p_postrm}

%files -f files
/usr/lib/p2p_admin
/usr/libexec/p2p_admin
/usr/lib/python3/dist-packages/p2p_client
/usr/share/ansible/collections/ansible_collections/p2p_admin
/usr/share/p2p_admin
%license /usr/share/licenses/p2p-admin
%dir /etc/p2p_admin
%dir %verify(not user group) /etc/p2p_admin/services
%config(noreplace) /etc/p2p_admin/config.toml
%dir /etc/needrestart
%dir /etc/needrestart/conf.d
%config(noreplace) /etc/needrestart/conf.d/p2p-admin.conf
