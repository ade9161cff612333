//! The part of web-time that quinn and rustls use, on the clocks of the host.

use std::ops::{Add, AddAssign, Sub};
pub use std::time::Duration;

#[link(wasm_import_module = "host")]
unsafe extern "C" {
    safe fn monotonic_ms() -> f64;
    safe fn wall_ms() -> f64;
}

macro_rules! clock {
    ($name:ident, $read:ident) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(pub Duration);

        impl $name {
            pub fn now() -> Self {
                Self(Duration::from_micros(($read() * 1e3) as u64))
            }
            pub fn checked_add(&self, time: Duration) -> Option<Self> {
                self.0.checked_add(time).map(Self)
            }
            pub fn checked_sub(&self, time: Duration) -> Option<Self> {
                self.0.checked_sub(time).map(Self)
            }
        }

        impl Add<Duration> for $name {
            type Output = Self;
            fn add(self, time: Duration) -> Self {
                Self(self.0 + time)
            }
        }

        impl AddAssign<Duration> for $name {
            fn add_assign(&mut self, time: Duration) {
                self.0 += time;
            }
        }

        // The monotonic clock starts with the process, so an earlier time may not exist.
        impl Sub<Duration> for $name {
            type Output = Self;
            fn sub(self, time: Duration) -> Self {
                Self(self.0.saturating_sub(time))
            }
        }
    };
}

clock!(Instant, monotonic_ms);
clock!(SystemTime, wall_ms);

impl Instant {
    pub fn duration_since(&self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
    pub fn saturating_duration_since(&self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
    pub fn checked_duration_since(&self, earlier: Self) -> Option<Duration> {
        self.0.checked_sub(earlier.0)
    }
}

impl Sub for Instant {
    type Output = Duration;
    fn sub(self, earlier: Self) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

#[derive(Debug)]
pub struct SystemTimeError;

pub const UNIX_EPOCH: SystemTime = SystemTime(Duration::ZERO);

impl SystemTime {
    pub const UNIX_EPOCH: Self = UNIX_EPOCH;

    pub fn duration_since(&self, earlier: Self) -> Result<Duration, SystemTimeError> {
        self.0.checked_sub(earlier.0).ok_or(SystemTimeError)
    }
}
