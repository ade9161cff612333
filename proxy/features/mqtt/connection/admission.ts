// Decides on a CONNECT and opens the client's session. A client is refused unless something vouches for it.

import { randomUUID } from 'node:crypto';

import type { Revocation } from '#proxy/common/process/reauthorizer.ts';
import type { BrokerCounters, Client, Peer, Refusal } from '../broker-types.ts';
import type { OpenRequest, Receiver, Session, Will } from '../store/store.ts';
import { code } from '../wire/codes.ts';
import type { Connect, Version } from '../wire/decode.ts';
import { claimOf, tokenOf } from '../wire/token.ts';
import { ask, type BrokerContext, toMessage } from './context.ts';

export interface Applicant {
  readonly connect: Connect;
  readonly version: Version;
  readonly peer: Peer;
  readonly bytes: number;
  readonly receiver: Receiver & { readonly closed: boolean };
}

export interface Refused {
  readonly kind: 'refused';
  readonly reason: keyof BrokerCounters['refusedConnects'];
  readonly code: number;
  readonly text: string | undefined;
}

export interface Admitted {
  readonly kind: 'admitted';
  readonly client: Client;
  readonly session: Session;
  readonly login: Login;
}

/** What has admitted a client. It is kept so that the client can be judged again when the settings change. */
export interface Login {
  readonly username: string | undefined;
  /** The stored hash that the client's password has matched. */
  readonly hash: string | undefined;
  /** True if the user name comes from the client's certificate. */
  readonly isCertified: boolean;
  /** True if the client has a verified certificate or passes a Connect pipeline that checks its identity, and so does not need `anonymous`. */
  readonly isVouchedFor: boolean;
}

const connackCodes: Readonly<Record<Refusal, number>> = {
  badCredentials: code.badCredentials,
  notAuthorized: code.notAuthorized,
  banned: code.banned,
  quotaExceeded: code.quotaExceeded,
  invalid: code.implementationSpecific,
  unavailable: code.serverUnavailable,
};

/** `settle` runs in the same step that stops counting the client as `opening`, so no other client takes its place. */
export async function admit(
  broker: BrokerContext,
  applicant: Applicant,
  settle: (outcome: Admitted | Refused) => void,
): Promise<void> {
  const { connect, version, peer, receiver } = applicant;
  const early = screen(broker, applicant);
  if (early) return settle(early);
  const certified = broker.settings.usernameFromCertificate ? peer.certificate?.commonName : undefined;
  if (certified === '') return settle(refused('badCredentials', 'The certificate has no common name.'));
  const username = certified ?? userOf(connect, broker.settings.usernameClaim);
  if (username === null) {
    return settle(
      refused('badCredentials', `The token has no user name in its claim ${broker.settings.usernameClaim}.`),
    );
  }
  const isNamedByClaim = certified === undefined && broker.settings.usernameClaim !== undefined;
  const isVouchedFor = identifiesClients(broker.hooks) || peer.certificate !== undefined;
  let login: Login = { username, hash: undefined, isCertified: certified !== undefined, isVouchedFor };
  const { password, cleanStart, will } = connect;
  if (broker.settings.passwords && username !== undefined && !login.isCertified) {
    const entry = password ? await broker.passwordQueue.check({ username, password }, receiver) : 'wrong';
    if (entry === 'hasLeft' || receiver.closed) return undefined;
    if (entry === 'busy') return settle(refused('unavailable', 'Too many passwords are waiting to be checked.'));
    if (entry === 'fileRemoved') return settle(refused('unavailable', "The broker's passwords have changed."));
    // mosquitto also answers "not authorized", not "bad user name or password".
    if (entry === 'wrong') return settle(refused('notAuthorized', 'The user is unknown or the password is wrong.'));
    login = { ...login, hash: entry.hash };
  }
  const revocation = revocationOf(login, broker);
  if (revocation !== null)
    return settle(refused(revocation.ends === 'spread' ? 'unavailable' : 'notAuthorized', revocation.reason));
  const client: Client = {
    clientId: connect.clientId || `auto-${randomUUID()}`,
    username,
    version,
    peer,
    keepAliveSeconds: connect.keepAliveSeconds,
    connectedAt: Date.now(),
    data: undefined,
  };
  const hook = broker.hooks.connect;
  if (hook) {
    const request = { password, cleanStart, ...(will && { will }), ...(isNamedByClaim && { isNamedByClaim }) };
    const verdict = await ask(broker, () => hook(client, request));
    if (verdict?.kind === 'refuse') return settle(refused(verdict.reason));
    // A connection that has closed must not take the session from a later one.
    if (receiver.closed) return undefined;
  }
  const { maxConnections } = broker.settings;
  if (
    maxConnections > 0 &&
    broker.links.size + broker.opening >= maxConnections &&
    !broker.links.has(client.clientId)
  ) {
    return settle(refused('quotaExceeded', 'The broker has reached its limit of connections.'));
  }
  const request = { ...openRequest(broker, connect, client), ...(client.username !== username && { alias: username }) };
  let outcome: Admitted | Refused;
  broker.opening++;
  try {
    const answer = broker.store.open(request, receiver);
    const session = answer instanceof Promise ? await answer.catch(() => undefined) : answer;
    if (session === 'hasLeft') return undefined;
    if (session === undefined) outcome = refused('unavailable', 'The session store is unavailable.');
    else if (session === 'quotaExceeded')
      outcome = refused(session, 'The broker has reached `sessions.maxCount` or `sessions.maxBytes`.');
    else if (session === 'ofAnotherUser') outcome = invalidId('The client id belongs to a session of another user.');
    else outcome = { kind: 'admitted', client, session, login };
  } finally {
    broker.opening--;
  }
  return settle(outcome);
}

/**
 * Why the broker's current settings refuse this login, or null. Both new and connected clients are judged here. Pipelines
 * do not run again.
 */
export function revocationOf(login: Login, { settings, hooks }: BrokerContext): Revocation | null {
  const { username, hash, isCertified, isVouchedFor } = login;
  const { passwords, anonymous, usernameFromCertificate } = settings;
  if (passwords === undefined) {
    // A user of a former password file stays if a Connect pipeline has replaced that file.
    if (anonymous || isVouchedFor || (hash !== undefined && identifiesClients(hooks))) return null;
    return atOnce(
      'No password file, Connect pipeline or certificate identifies the client, and anonymous is not true.',
    );
  }
  if (isCertified && usernameFromCertificate) return null;
  if (username === undefined) return anonymous ? null : atOnce('A user name and a password are required.');
  const current = passwords.get(username)?.hash;
  if (hash === undefined || current === undefined) return atOnce('The password file no longer admits the client.');
  // A new salt also changes the hash. The broker keeps no passwords, so it cannot tell that from a new password.
  return current === hash ? null : { reason: "The hash of the user's password has changed.", ends: 'spread' };
}

function identifiesClients({ connect, provesNothing }: BrokerContext['hooks']): boolean {
  return connect !== undefined && provesNothing?.() !== true;
}

function atOnce(reason: string): Revocation {
  return { reason, ends: 'atOnce' };
}

/** In seconds. The largest value of MQTT 5 means that the session never expires (3.1.2.11.2). */
export function requestedExpiry(connect: Connect, version: Version): number {
  if (version !== 5) return connect.cleanStart ? 0 : Infinity;
  const seconds = connect.properties.sessionExpiryInterval ?? 0;
  return seconds === 0xffff_ffff ? Infinity : seconds;
}

function screen(broker: BrokerContext, { connect, version, bytes }: Applicant): Refused | undefined {
  const { settings } = broker;
  if (broker.draining) return refused('unavailable', 'The proxy is shutting down.');
  if (settings.refusesNewClients) return refused('unavailable', 'A Secret or ConfigMap of the broker cannot be read.');
  if (settings.connectionLimit && broker.connectRate.take(settings.connectionLimit, bytes, performance.now()) > 0) {
    return { ...refused('quotaExceeded', 'Too many clients are connecting.'), code: code.connectionRateExceeded };
  }
  if (connect.clientId === '' && (version === 3 || (version === 4 && !connect.cleanStart))) {
    return invalidId('The client id is empty.');
  }
  if (connect.properties.authenticationMethod !== undefined) {
    const text = 'Enhanced authentication is not supported. Use a password or a client certificate.';
    return { ...refused('badCredentials', text), code: code.badAuthenticationMethod };
  }
  return undefined;
}

/** The Connect pipeline verifies the token afterwards, just as it would verify a name and password. */
function userOf({ username, password }: Connect, claim: string | undefined): string | undefined | null {
  if (claim === undefined) return username;
  const token = tokenOf(password);
  return token === undefined ? username : claimOf(token, claim);
}

function invalidId(text: string): Refused {
  return { kind: 'refused', reason: 'invalidClientId', code: code.invalidClientId, text };
}

function refused(reason: Refusal, text?: string): Refused {
  return { kind: 'refused', reason, code: connackCodes[reason], text };
}

function openRequest(broker: BrokerContext, connect: Connect, client: Client): OpenRequest {
  const commonName = client.peer.certificate?.commonName;
  return {
    clientId: client.clientId,
    username: client.username,
    commonName,
    address: client.peer.address,
    cleanStart: connect.cleanStart,
    sparesOthers: broker.settings.protectsSessions,
    expirySeconds: requestedExpiry(connect, client.version),
    receiveMaximum: Math.min(connect.properties.receiveMaximum ?? Infinity, broker.settings.receiveMaximum),
    will: connect.will && { ...toWill(connect.will), commonName },
  };
}

function toWill(will: NonNullable<Connect['will']>): Will {
  return {
    message: { ...toMessage(will), expiresAt: undefined },
    delaySeconds: will.properties?.willDelayInterval ?? 0,
    expirySeconds: will.properties?.messageExpiryInterval,
  };
}
