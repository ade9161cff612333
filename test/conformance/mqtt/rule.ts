// Defines a rule of the MQTT specifications and the context it runs in. Rules run concurrently, so each has its own
// topics and client ids.

import type { IConnectPacket } from 'mqtt-packet';
import { Wire, type Version } from './wire.ts';

export interface Rule {
  /** The section of MQTT 5.0. For a rule that only 3.1.1 has, the section of that version. */
  readonly section: string;
  readonly title: string;
  /** Absent if both versions have the rule. */
  readonly only?: Version;
  readonly check: (trial: Trial) => Promise<void>;
}

type ConnectFields = Partial<IConnectPacket>;

export class Trial implements Disposable {
  readonly version: Version;
  /** A client id and a topic that no other rule uses. */
  readonly name: string;
  private readonly ports: readonly number[];
  private readonly opened = new DisposableStack();
  private turn = 0;

  constructor(ports: readonly number[], version: Version, name: string) {
    this.ports = ports;
    this.version = version;
    this.name = name;
  }

  /** With several proxies, connections go to each proxy in turn. */
  nextPort(): number {
    return this.ports[this.turn++ % this.ports.length] ?? 0;
  }

  /** A connection that has sent nothing yet. */
  open(version = this.version): Wire {
    return this.use(new Wire(this.nextPort(), version));
  }

  /** An accepted connection. By default it has a new client id and a clean session. */
  async connect(fields: ConnectFields = {}, sessionPresent = false): Promise<Wire> {
    const wire = this.open(fields.protocolVersion === 4 ? 4 : this.version);
    wire.send(this.connectPacket(fields));
    await wire.expect('connack', { sessionPresent, [wire.version === 5 ? 'reasonCode' : 'returnCode']: 0 });
    return wire;
  }

  /** Connects to the rule's persistent session. */
  resume(sessionPresent: boolean, sessionExpiryInterval = 300): Promise<Wire> {
    return this.connect({ clientId: this.name, clean: false, properties: { sessionExpiryInterval } }, sessionPresent);
  }

  connectPacket(fields: ConnectFields = {}): IConnectPacket {
    const clientId = `${this.name}x${this.turn}`;
    return { cmd: 'connect', protocolVersion: this.version, clientId, clean: true, keepalive: 0, ...fields };
  }

  /** The bytes of an empty list of properties, which 3.1.1 does not have. */
  get noProperties(): Buffer {
    return Buffer.alloc(this.version === 5 ? 1 : 0);
  }

  use<T extends Disposable>(resource: T): T {
    return this.opened.use(resource);
  }

  [Symbol.dispose](): void {
    this.opened.dispose();
  }
}

export function rule(section: string, title: string, check: Rule['check']): Rule {
  return { section, title, check };
}

export function rule311(section: string, title: string, check: Rule['check']): Rule {
  return { section, title, check, only: 4 };
}

export function rule5(section: string, title: string, check: Rule['check']): Rule {
  return { section, title, check, only: 5 };
}
