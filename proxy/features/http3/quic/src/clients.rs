//! Client certificates. webpki checks the chain, and the host decides what the result means.

use crate::host::Question;
use crate::tls::{ask_for, ring_provider};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, CertificateRevocationListDer, UnixTime, pem::PemObject};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore, SignatureScheme};
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::Arc;

/// The cache of policies is cleared at this size. The host supplies them again when they are needed.
const MAX_POLICIES: usize = 256;

struct Policy {
    verifier: Arc<dyn ClientCertVerifier>,
    intermediates: Vec<CertificateDer<'static>>,
}

/// Whether a handshake asks for a client certificate, and how it verifies one.
#[derive(Clone, Default)]
pub struct ClientAuth {
    policy: Option<Rc<Policy>>,
    mandatory: bool,
}

thread_local! {
    /// The settings of the connection that is being processed.
    pub static CLIENT_AUTH: Cell<ClientAuth> = Cell::default();
    static POLICIES: RefCell<HashMap<u32, Rc<Policy>>> = RefCell::default();
}

/// Sets `CLIENT_AUTH` from five bytes: whether a certificate is mandatory, and the number of the policy, or 0 for none.
pub fn choose(&[mandatory, ref number @ ..]: &[u8; 5]) -> Option<()> {
    let policy = match u32::from_le_bytes(*number) {
        0 => None,
        number => Some(POLICIES.with_borrow_mut(|known| {
            if known.len() >= MAX_POLICIES {
                known.clear();
            }
            if let std::collections::hash_map::Entry::Vacant(entry) = known.entry(number) {
                entry.insert(Rc::new(read_policy()?));
            }
            known.get(&number).cloned()
        })?),
    };
    CLIENT_AUTH.set(ClientAuth { policy, mandatory: mandatory != 0 });
    Some(())
}

/// The host has three PEM texts: roots, other CAs, and revocation lists.
fn read_policy() -> Option<Policy> {
    fn read<T: PemObject>(part: u32) -> Option<Vec<T>> {
        T::pem_slice_iter(&ask_for(Question::Trust, part, &[])?).collect::<Result<_, _>>().ok()
    }
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(read(0)?);
    // Clients choose their certificate by the names of all CAs.
    let (intermediates, mut named) = (read::<CertificateDer>(1)?, RootCertStore::empty());
    named.add_parsable_certificates(intermediates.clone());
    let verifier = WebPkiClientVerifier::builder_with_provider(roots.into(), ring_provider().into())
        .add_root_hint_subjects(named.subjects())
        .with_crls(read::<CertificateRevocationListDer>(2)?)
        .enforce_revocation_expiration();
    Some(Policy { verifier: verifier.build().ok()?, intermediates })
}

fn client_auth() -> ClientAuth {
    let client_auth = CLIENT_AUTH.take();
    CLIENT_AUTH.set(client_auth.clone());
    client_auth
}

fn algorithms() -> WebPkiSupportedAlgorithms {
    ring_provider().signature_verification_algorithms
}

/// The index in `findings` of transport/client-policy.ts. None if OpenSSL might accept what webpki does not support.
fn finding(error: &Error) -> Option<u32> {
    use CertificateError::*;
    let Error::InvalidCertificate(error) = error else { return None };
    Some(match error {
        Expired | ExpiredContext { .. } => 1,
        NotValidYet | NotValidYetContext { .. } => 2,
        Revoked => 3,
        UnknownIssuer => 4,
        BadSignature => 5,
        InvalidPurpose | InvalidPurposeContext { .. } => 6,
        UnknownRevocationStatus => 7,
        ExpiredRevocationList | ExpiredRevocationListContext { .. } => 8,
        _ => return None,
    })
}

#[derive(Debug)]
pub struct ClientVerifier;

impl ClientCertVerifier for ClientVerifier {
    fn offer_client_auth(&self) -> bool {
        client_auth().policy.is_some()
    }

    fn client_auth_mandatory(&self) -> bool {
        client_auth().mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        let Some(policy) = client_auth().policy else { return &[] };
        // SAFETY: CLIENT_AUTH keeps the policy alive, and rustls copies the names before any other callback runs.
        unsafe { &*std::ptr::from_ref(policy.verifier.root_hint_subjects()) }
    }

    /// The host gets the chain as DER, each certificate behind four bytes of length. If the host gives no answer, the
    /// client is refused.
    fn verify_client_cert(
        &self,
        leaf: &CertificateDer<'_>,
        sent: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let refusal = Error::InvalidCertificate(CertificateError::UnknownIssuer);
        let Some(policy) = client_auth().policy else { return Err(refusal) };
        let error = policy.verifier.verify_client_cert(leaf, &[sent, &policy.intermediates].concat(), now).err();
        let mut chain = Vec::new();
        for certificate in std::iter::once(leaf).chain(sent) {
            chain.extend((certificate.len() as u32).to_le_bytes().iter().chain(certificate.iter()));
        }
        let admitted = error.as_ref().map_or(Some(0), finding).and_then(|code| ask_for(Question::Client, code, &chain));
        admitted.map(|_| ClientCertVerified::assertion()).ok_or(error.unwrap_or(refusal))
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(Error::General("QUIC needs TLS 1.3".into()))
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &algorithms())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        algorithms().supported_schemes()
    }
}
