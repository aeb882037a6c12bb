# deploy/rpm/pack prepends the name, version and packager. The scriptlets match those of the Debian package.
Summary: One-time-password authentication cluster: server and command-line tool
Requires(pre): shadow-utils
Requires(post,postun): coreutils
Recommends: chrony

%global units tessera-backup.service tessera-backup.timer tessera.service

%description
Tessera is a highly available server that verifies one-time passwords (OTPs).
It is compatible with LinOTP's web API, token types and policies. Every token
counter is replicated across the cluster, so no OTP is accepted twice and no
data is lost when a node fails.

%install
mkdir -p %{buildroot}
cp -R "$TREE" %{buildroot}/usr

%pre
set -e
add_user() {
    getent group "$1" >/dev/null || groupadd --system "$1"
    getent passwd "$1" >/dev/null || useradd --system --gid "$1" --home-dir "$2" --no-create-home --shell /sbin/nologin "$1"
}
add_user tessera /var/lib/tessera
add_user tessera-backup /nonexistent

%post
set -e
# The package does not own these directories, so an upgrade keeps their permissions.
for name in tessera tessera-backup; do
    [ -d /etc/$name ] || install -d -m 750 -o root -g $name /etc/$name
done
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
    if [ "$1" -gt 1 ]; then
        systemctl try-restart %{units} || true
    fi
fi

%preun
if [ "$1" -eq 0 ] && [ -d /run/systemd/system ]; then
    systemctl stop %{units} || true
fi

%postun
if [ "$1" -eq 0 ]; then
    # Disable the units and undo `tessera backup enable`, but keep all keys, data and backups.
    system=/etc/systemd/system
    rm -f $system/*.wants/tessera.service $system/*.wants/tessera-backup.timer $system/tessera-backup.*.d/50-tessera.conf
    rmdir $system/tessera-backup.*.d /etc/tessera-backup 2>/dev/null || true
    if [ -d /run/systemd/system ]; then
        systemctl daemon-reload || true
    fi
    if [ -d /etc/tessera-backup ]; then
        echo "The backups and their key in /etc/tessera-backup were kept."
    fi
    if [ -d /etc/tessera ]; then
        echo "/etc/tessera and /var/lib/tessera were kept because they contain keys and data. Remove them manually if you no longer need them."
    fi
fi

%files
/usr/bin/tessera
/usr/lib/systemd/system/*
/usr/share/bash-completion
/usr/share/fish
/usr/share/zsh
/usr/share/man/man1/*
%dir /usr/share/doc/tessera
/usr/share/doc/tessera/examples
/usr/share/doc/tessera/node.example.toml
/usr/share/doc/tessera/sbom.cdx.json
%license /usr/share/doc/tessera/LICENSE
%license /usr/share/doc/tessera/THIRD-PARTY-NOTICES
