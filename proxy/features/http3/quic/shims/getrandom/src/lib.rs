//! The part of getrandom 0.2 that ring uses.

#![no_std]

#[link(wasm_import_module = "host")]
unsafe extern "C" {
    fn random(to: *mut u8, size: usize);
}

#[derive(Debug)]
pub struct Error;

pub fn getrandom(to: &mut [u8]) -> Result<(), Error> {
    unsafe { random(to.as_mut_ptr(), to.len()) };
    Ok(())
}
