// Checks passwords by binding to an LDAP directory as the user (RFC 4513 5.1.3). Each check has its own connection,
// because a bind changes the identity of the connection. This is the only module that imports `ldapts`, on first use.

import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls, createSecureContext } from 'node:tls';
import type { Client } from 'ldapts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { SourcedText } from '#proxy/primitives/sourced-text.ts';
import { baseProblem, explainedLdap, isUserError } from './ldap-errors.ts';
import { certificateFault, type LdapSpec } from './ldap-schema.ts';

const patienceMs = 5000;
/** Limit on concurrent binds. */
const mostQuestions = 64;
const baseCheckIntervalMs = 60_000;
const baseCheckTimeoutMs = 2000;

export class Directory {
  private readonly spec: LdapSpec;
  private readonly outbound: FilterScope['outbound'];
  private readonly tls: ConnectionOptions;
  private readonly trouble: (error: unknown) => void;
  private readonly suspicion: (error: unknown) => void;
  private asking = 0;
  /** Infinite once `baseDN` is known to be right. */
  private nextBaseCheck = 0;

  /** Throws when its certificates cannot be used. */
  constructor(spec: LdapSpec, scope: FilterScope) {
    const { host, serverName = host, insecure } = spec;
    this.spec = spec;
    this.outbound = scope.outbound;
    this.trouble = scope.trouble(`ldap://${host}:${spec.port}`);
    this.suspicion = scope.trouble(`ldap://${host}:${spec.port}`, 'an LDAP login failed, and `baseDN` may be wrong');
    this.tls = {
      // The name in the certificate; as SNI only names are allowed.
      host: serverName,
      ...(isIP(serverName) === 0 ? { servername: serverName } : {}),
      rejectUnauthorized: !insecure,
      secureContext: contextOf(spec, scope),
    };
  }

  /** Null if the directory does not respond. */
  async isPassword(user: string, password: string): Promise<boolean | null> {
    // A bind without a password would succeed anonymously (RFC 4513 5.1.2).
    if (user === '' || password === '') return false;
    if (this.asking >= mostQuestions) {
      this.trouble(new Error(`${mostQuestions} logins are already waiting for the directory`));
      return null;
    }
    this.asking++;
    try {
      return await this.logIn(`${this.spec.uid}=${escaped(user)},${this.spec.baseDN}`, password);
    } catch (error) {
      this.trouble(explainedLdap(error));
      return null;
    } finally {
      this.asking--;
    }
  }

  private async logIn(name: string, password: string): Promise<boolean> {
    const { host, port, useSSL, skipTLS } = this.spec;
    this.outbound.checkHost(host);
    const { Client } = await import('ldapts');
    const { lookup } = this.outbound;
    const tcp = connectTcp({ host, port, lookup });
    let isLate = false;
    const deadline = setTimeout(() => {
      isLate = true;
      // While it is connecting, the client only notices a socket that is destroyed with an error.
      tcp.destroy(new Error('late'));
    }, patienceMs);
    let client: Client | null = null;
    try {
      client = new Client({
        url: `${useSSL ? 'ldaps' : 'ldap'}://directory`,
        // A fallback only: the deadline above closes the connection first.
        timeout: 2 * patienceMs,
        connectTimeout: 2 * patienceMs,
        createConnection: () => tcp,
        createSecureConnection: () => this.secured(tcp),
      });
      if (!useSSL && !skipTLS) await client.startTLS();
      await client.bind(name, password);
      this.nextBaseCheck = Number.POSITIVE_INFINITY;
      return true;
    } catch (error) {
      if (client !== null && isUserError(error)) {
        await this.checkBase(client, tcp);
        return false;
      }
      throw isLate ? new Error(`no answer within ${patienceMs / 1000} s`, { cause: error }) : error;
    } finally {
      clearTimeout(deadline);
      await client?.unbind().catch(() => undefined);
      tcp.destroy();
    }
  }

  /** Directories answer a wrong base like a wrong password. After a failed bind the connection is anonymous. */
  private async checkBase(client: Client, tcp: Socket): Promise<void> {
    if (performance.now() < this.nextBaseCheck || !client.isConnected) return;
    this.nextBaseCheck = performance.now() + baseCheckIntervalMs;
    const { baseDN } = this.spec;
    const deadline = setTimeout(() => tcp.destroy(new Error('late')), baseCheckTimeoutMs);
    try {
      // `1.1` asks for no attributes (RFC 4511 4.5.1.8).
      await client.search(baseDN, { scope: 'base', attributes: ['1.1'] });
      this.nextBaseCheck = Number.POSITIVE_INFINITY;
    } catch (error) {
      const problem = baseProblem(error);
      if (problem !== null) this.suspicion(new Error(`\`baseDN\` ${JSON.stringify(baseDN)} ${problem}`));
    } finally {
      clearTimeout(deadline);
    }
  }

  private secured(socket: Socket): ReturnType<typeof connectTls> {
    const secure = connectTls({ ...this.tls, socket });
    socket.once('error', (error) => secure.destroy(error));
    return secure;
  }
}

function contextOf(spec: LdapSpec, scope: FilterScope): ReturnType<typeof createSecureContext> {
  const read = (field: SourcedText = ''): string =>
    typeof field === 'string' ? Buffer.from(field, 'base64').toString() : scope.value(field);
  const {
    certBase64: cert,
    keyBase64: key,
    rootCertBase64: ca,
  } = {
    certBase64: read(spec.certBase64),
    keyBase64: read(spec.keyBase64),
    rootCertBase64: read(spec.rootCertBase64),
  };
  const fault = certificateFault({ certBase64: cert, keyBase64: key, rootCertBase64: ca });
  if (fault !== null) throw new Error(fault[1]);
  return createSecureContext({ ...(cert === '' ? {} : { cert, key }), ...(ca === '' ? {} : { ca }) });
}

/** Escapes everything but letters and digits (RFC 4514 2.4), so that a name cannot alter the rest of the DN. */
function escaped(user: string): string {
  return Buffer.from(user)
    .toString('latin1')
    .replace(/[^a-z0-9]/gi, (byte) => `\\${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
}
