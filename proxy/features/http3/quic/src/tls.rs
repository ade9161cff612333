//! One rustls configuration that leaves every choice to the host (transport/handshake.ts): the certificate, signatures,
//! key exchange and tickets. rustls does not tell its callbacks the connection, so `enter` names it before each call.

use crate::clients::{self, ClientVerifier};
use crate::host::{Question, ask};
use quinn_proto::crypto::rustls::QuicServerConfig;
use rustls::crypto::ring::{ALL_CIPHER_SUITES, cipher_suite::TLS13_AES_128_GCM_SHA256};
use rustls::crypto::{ActiveKeyExchange, CompletedKeyExchange, CryptoProvider, SupportedKxGroup};
use rustls::pki_types::{CertificateDer, pem::PemObject};
use rustls::server::{ClientHello, ProducesTickets, ResolvesServerCert};
use rustls::sign::{CertifiedKey, Signer, SigningKey};
use rustls::{CipherSuite, Error, NamedGroup, PeerMisbehaved, ServerConfig, SignatureAlgorithm, SignatureScheme};
use std::cell::Cell;
use std::sync::Arc;

thread_local! {
    static CONNECTION: Cell<u32> = const { Cell::new(0) };
}

pub fn enter(connection: u32) {
    CONNECTION.set(connection);
}

/// Asks the host on behalf of the current connection.
pub fn ask_for(question: Question, number: u32, data: &[u8]) -> Option<Vec<u8>> {
    ask(question, CONNECTION.get(), number, data)
}

static GROUPS: [Group; 5] = [
    Group(NamedGroup::X25519MLKEM768, 64),
    Group(NamedGroup::X25519, 32),
    Group(NamedGroup::secp256r1, 32),
    Group(NamedGroup::secp384r1, 48),
    Group(NamedGroup::secp521r1, 66),
];

#[expect(deprecated, reason = "ring lacks post-quantum key exchange, which the host adds")]
pub fn ring_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// `codes`: the IANA numbers of cipher suites and groups, most preferred first.
pub fn config(codes: &[u16]) -> Option<QuicServerConfig> {
    let suite = |code: &u16| ALL_CIPHER_SUITES.iter().find(|each| u16::from(each.suite()) == *code).copied();
    let group = |code: &u16| GROUPS.iter().find(|each| u16::from(each.0) == *code).map(|each| each as _);
    let provider = CryptoProvider {
        cipher_suites: codes.iter().filter_map(suite).collect(),
        kx_groups: codes.iter().filter_map(group).collect(),
        ..ring_provider()
    };
    let certificates = Certificates(provider.cipher_suites.iter().map(|each| each.suite()).collect());
    let mut config = ServerConfig::builder_with_provider(provider.into())
        .with_protocol_versions(&[&rustls::version::TLS13])
        .ok()?
        .with_client_cert_verifier(Arc::new(ClientVerifier))
        .with_cert_resolver(Arc::new(certificates));
    config.alpn_protocols = vec![b"h3".to_vec()];
    config.ignore_client_order = true;
    config.ticketer = Arc::new(Tickets);
    config.send_tls13_tickets = 1;
    // Initial packets always use this suite (RFC 9001 5.2).
    QuicServerConfig::with_initial(config.into(), TLS13_AES_128_GCM_SHA256.tls13()?.quic_suite()?).ok()
}

#[derive(Debug)]
struct Certificates(Vec<CipherSuite>);

impl ResolvesServerCert for Certificates {
    /// The question has the server name, a zero byte, and the client's signature schemes as TLS encodes them.
    /// The answer has the signature scheme (2 bytes), the settings for clients (5 bytes) and the chain as PEM.
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        // quinn does not tell the cipher suite later. rustls takes the first of ours that the client offers.
        let suite =
            self.0.iter().find(|suite| hello.cipher_suites().contains(suite)).map_or(0, |suite| u16::from(*suite));
        let mut question = [hello.server_name().unwrap_or("").as_bytes(), &[0]].concat();
        question.extend(hello.signature_schemes().iter().flat_map(|scheme| u16::from(*scheme).to_be_bytes()));
        let answer = ask_for(Question::Hello, suite.into(), &question)?;
        let (scheme, rest) = answer.split_first_chunk()?;
        let (settings, chain) = rest.split_first_chunk()?;
        clients::choose(settings)?;
        let chain = CertificateDer::pem_slice_iter(chain).collect::<Result<_, _>>().ok()?;
        Some(Arc::new(CertifiedKey::new(chain, Arc::new(Key(u16::from_le_bytes(*scheme).into())))))
    }
}

#[derive(Debug)]
struct Tickets;

impl ProducesTickets for Tickets {
    fn enabled(&self) -> bool {
        true
    }

    fn lifetime(&self) -> u32 {
        12 * 3600
    }

    fn encrypt(&self, session: &[u8]) -> Option<Vec<u8>> {
        ask_for(Question::Seal, 0, session)
    }

    fn decrypt(&self, ticket: &[u8]) -> Option<Vec<u8>> {
        ask_for(Question::Open, 0, ticket)
    }
}

#[derive(Clone, Debug)]
struct Key(SignatureScheme);

impl SigningKey for Key {
    fn choose_scheme(&self, offered: &[SignatureScheme]) -> Option<Box<dyn Signer>> {
        offered.contains(&self.0).then(|| Box::new(self.clone()) as _)
    }

    /// Only the cipher suites of TLS 1.2 depend on it.
    fn algorithm(&self) -> SignatureAlgorithm {
        SignatureAlgorithm::Anonymous
    }
}

impl Signer for Key {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, Error> {
        ask_for(Question::Sign, 0, message).ok_or(Error::General("cannot sign".into()))
    }

    fn scheme(&self) -> SignatureScheme {
        self.0
    }
}

/// A group and the size of its shared secret.
#[derive(Debug)]
struct Group(NamedGroup, usize);

impl SupportedKxGroup for Group {
    fn name(&self) -> NamedGroup {
        self.0
    }

    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        Err(Error::General("only clients start a key exchange".into()))
    }

    /// The answer has the secret, then our share.
    fn start_and_complete(&self, share: &[u8]) -> Result<CompletedKeyExchange, Error> {
        let answer = ask_for(Question::Exchange, u16::from(self.0).into(), share);
        let mut secret = answer.ok_or(PeerMisbehaved::InvalidKeyShare)?;
        let pub_key = secret.split_off(self.1);
        Ok(CompletedKeyExchange { group: self.0, pub_key, secret: secret.into() })
    }
}
