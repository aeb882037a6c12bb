//! Protects files with an access control list (ACL).

use std::fs::{File, OpenOptions};
use std::io;
use std::os::windows::fs::OpenOptionsExt as _;
use std::path::Path;

use windows_permissions::constants::SeObjectType::SE_FILE_OBJECT;
use windows_permissions::constants::{AccessRights, AceType, SecurityInformation};
use windows_permissions::utilities::current_process_sid;
use windows_permissions::wrappers::{
    ConvertSecurityDescriptorToStringSecurityDescriptor, GetSecurityInfo, SetSecurityInfo,
};
use windows_permissions::{Ace, LocalBox, SecurityDescriptor, Sid};

/// Like root, these two can read any file, whatever its ACL says.
const SYSTEM: &str = "S-1-5-18";
const ADMINISTRATORS: &str = "S-1-5-32-544";

pub(crate) fn create_new(path: &Path) -> io::Result<File> {
    // Without sharing, nobody can open the file for reading while it still has its directory's ACL.
    open_restricted(File::options().create_new(true).share_mode(0), path)
}

/// Also resets the ACL, which may have changed if the file was copied along with its directory.
pub(crate) fn open_or_create(path: &Path) -> io::Result<File> {
    open_restricted(File::options().create(true).truncate(false), path)
}

/// Opens a file for writing, and gives it an ACL that inherits nothing and admits only the current user.
fn open_restricted(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    let descriptor: LocalBox<SecurityDescriptor> =
        format!("D:P(A;;FA;;;{})", current_process_sid()?).parse()?;
    let access = AccessRights::GenericRead | AccessRights::GenericWrite | AccessRights::WriteDac;
    let mut file = options.write(true).access_mode(access.bits()).open(path)?;
    let parts = SecurityInformation::Dacl | SecurityInformation::ProtectedDacl;
    SetSecurityInfo(&mut file, SE_FILE_OBJECT, parts, None, None, descriptor.dacl(), None)?;
    // Some file systems ignore ACLs without reporting an error.
    if !is_private(&file)? {
        return Err(io::Error::other("the file system cannot restrict access to the current user"));
    }
    Ok(file)
}

pub(crate) fn require_private(file: &File) -> io::Result<()> {
    if is_private(file)? {
        return Ok(());
    }
    Err(io::Error::other("other users can access it; delete it and log in again"))
}

fn is_private(file: &File) -> io::Result<bool> {
    let trusted: [LocalBox<Sid>; 3] = [current_process_sid()?, SYSTEM.parse()?, ADMINISTRATORS.parse()?];
    let is_trusted = |sid: &Sid| trusted.iter().any(|trusted| **trusted == *sid);
    let is_harmless = |entry: &Ace| {
        entry.ace_type() == AceType::ACCESS_DENIED_ACE_TYPE || entry.sid().is_some_and(is_trusted)
    };
    let descriptor =
        GetSecurityInfo(file, SE_FILE_OBJECT, SecurityInformation::Owner | SecurityInformation::Dacl)?;
    // A file without an ACL, as on FAT, is open to everyone. `dacl` panics on it, so look for an entry in the text first.
    let text = ConvertSecurityDescriptorToStringSecurityDescriptor(&descriptor, SecurityInformation::Dacl)?;
    let has_entries = text.as_encoded_bytes().contains(&b'(');
    let Some(acl) = has_entries.then(|| descriptor.dacl()).flatten() else { return Ok(false) };
    // The owner can always change the ACL.
    Ok(descriptor.owner().is_some_and(is_trusted)
        && (0..acl.len()).all(|index| acl.get_ace(index).is_some_and(is_harmless)))
}
