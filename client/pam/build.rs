//! Keeps the module loaded after `pam_end`: a thread that waits for a name server may outlive the login.

fn main() {
    println!("cargo::rustc-cdylib-link-arg=-Wl,-z,nodelete");
}
