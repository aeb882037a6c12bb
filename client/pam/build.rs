//! Keeps the module loaded after `pam_end`, because a thread blocked on a DNS lookup may outlive the login.

fn main() {
    println!("cargo::rustc-cdylib-link-arg=-Wl,-z,nodelete");
}
