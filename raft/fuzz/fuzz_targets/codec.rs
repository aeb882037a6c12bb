//! Checks that the codec never panics on arbitrary input, and that decoded values round-trip.
#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_raft::format::batch::{Batch, decode_command, encode_command};
use tessera_raft::format::type_config::Payload;

fuzz_target!(|data: &[u8]| {
    if let Ok(command) = decode_command(data) {
        let again = encode_command(&command).expect("failed to re-encode the command");
        assert_eq!(decode_command(&again).expect("failed to decode the command"), command);
    }
    let payload = Payload(bytes::Bytes::copy_from_slice(data));
    if let Ok(batch) = Batch::decode(&payload) {
        let again = batch.encode().expect("failed to re-encode the batch");
        assert_eq!(Batch::decode(&again).expect("failed to decode the batch"), batch);
    }
});
