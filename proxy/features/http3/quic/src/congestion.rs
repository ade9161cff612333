//! Congestion control: the larger of the windows of quinn's CUBIC and of its NewReno, both of which keep 70 % after a loss.
//!
//! On a lossy path, CUBIC adds only about half a packet per round trip, while NewReno adds a whole one, as quic-go does.
//! On a fast and long path, CUBIC regains its window much sooner than NewReno.

use quinn_proto::RttEstimator;
use quinn_proto::congestion::{Controller, ControllerFactory, Cubic, NewReno, NewRenoConfig};
use std::any::Any;
use std::sync::Arc;
use web_time::Instant;

pub struct Factory;

impl ControllerFactory for Factory {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        let mut reno = NewRenoConfig::default();
        reno.loss_reduction_factor(0.7);
        let (cubic, reno) = (Cubic::new(Arc::default(), now, mtu), NewReno::new(reno.into(), now, mtu));
        Box::new(LargerWindow { cubic, reno })
    }
}

#[derive(Clone)]
struct LargerWindow {
    cubic: Cubic,
    reno: NewReno,
}

impl Controller for LargerWindow {
    fn on_ack(&mut self, now: Instant, sent: Instant, bytes: u64, app_limited: bool, rtt: &RttEstimator) {
        self.cubic.on_ack(now, sent, bytes, app_limited, rtt);
        self.reno.on_ack(now, sent, bytes, app_limited, rtt);
    }

    fn on_congestion_event(&mut self, now: Instant, sent: Instant, is_persistent: bool, lost_bytes: u64) {
        self.cubic.on_congestion_event(now, sent, is_persistent, lost_bytes);
        self.reno.on_congestion_event(now, sent, is_persistent, lost_bytes);
    }

    fn on_mtu_update(&mut self, mtu: u16) {
        self.cubic.on_mtu_update(mtu);
        self.reno.on_mtu_update(mtu);
    }

    fn window(&self) -> u64 {
        self.cubic.window().max(self.reno.window())
    }

    fn initial_window(&self) -> u64 {
        self.reno.initial_window()
    }

    fn clone_box(&self) -> Box<dyn Controller> {
        Box::new(self.clone())
    }

    fn into_any(self: Box<Self>) -> Box<dyn Any> {
        self
    }
}
