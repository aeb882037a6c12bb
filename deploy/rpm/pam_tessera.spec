# deploy/rpm/pack prepends the name, version and packager.
Summary: PAM module for the Tessera authentication cluster
Requires: pam
Recommends: ca-certificates
AutoProv: no

%description
Lets sshd and other PAM applications verify a second factor against a Tessera
cluster. Supports one-time passwords, challenges and push approval. Installing
the package does not change the PAM configuration.

%install
mkdir -p %{buildroot}
cp -R "$TREE" %{buildroot}/usr
mv %{buildroot}/usr/lib %{buildroot}/usr/lib64

%files
/usr/lib64/security/pam_tessera.so
/usr/share/man/man8/*
%dir /usr/share/doc/pam_tessera
/usr/share/doc/pam_tessera/ssh.md
/usr/share/doc/pam_tessera/sbom.cdx.json
%license /usr/share/doc/pam_tessera/LICENSE
%license /usr/share/doc/pam_tessera/THIRD-PARTY-NOTICES
