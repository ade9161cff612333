//! What the module imports (transport/module.ts), and its allocator. No import calls back into the module.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicIsize, Ordering::Relaxed};

#[link(wasm_import_module = "host")]
unsafe extern "C" {
    fn random(to: *mut u8, size: usize);
    #[link_name = "ask"]
    fn ask_host(question: u32, connection: u32, number: u32, data: *const u8, size: usize) -> i32;
    fn take_answer(to: *mut u8);
    /// Returns the ID of a new connection, 0 to refuse it, or -1 to send a Retry.
    pub safe fn admit(validated: bool) -> i32;
    /// Sends `size` bytes in datagrams of `segment` bytes to the last `Question::Destination`.
    pub safe fn send(data: *const u8, size: usize, segment: usize, socket: u32, port: u32);
}

/// The calls to the host that pass or return bytes. `question` in transport/module.ts has the same numbers.
pub enum Question {
    Panic,
    Destination,
    Address,
    Failure,
    Hello,
    Trust,
    Sign,
    Exchange,
    Client,
    Seal,
    Open,
}

pub fn ask(question: Question, connection: u32, number: u32, data: &[u8]) -> Option<Vec<u8>> {
    let size = unsafe { ask_host(question as u32, connection, number, data.as_ptr(), data.len()) };
    let mut answer = vec![0; usize::try_from(size).ok()?];
    unsafe { take_answer(answer.as_mut_ptr()) };
    Some(answer)
}

pub fn fill_random(to: &mut [u8]) {
    unsafe { random(to.as_mut_ptr(), to.len()) };
}

#[unsafe(no_mangle)]
unsafe extern "Rust" fn __getrandom_v03_custom(to: *mut u8, size: usize) -> Result<(), getrandom::Error> {
    unsafe { random(to, size) };
    Ok(())
}

static ALLOCATED: AtomicIsize = AtomicIsize::new(0);

/// Bytes in use. quinn does not tell what a connection buffers, so each call charges its change to the connection.
pub fn allocated() -> isize {
    ALLOCATED.load(Relaxed)
}

struct Counting;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATED.fetch_add(layout.size() as isize, Relaxed);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        ALLOCATED.fetch_sub(layout.size() as isize, Relaxed);
        unsafe { System.dealloc(memory, layout) }
    }
}
