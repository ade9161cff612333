// MQTT devices with sessions in Valkey. Each has a client certificate and a password. Most devices stay connected for the
// whole month, some sleep between their commands, and a few are withdrawn.

import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { lastingMqtt } from '#test/support/clients/lasting-clients.ts';
import {
  closedBeforeConnack,
  connackCode,
  connectClient,
  passwordLine,
  type Subscriber,
} from '#test/support/clients/mqtt-access.ts';
import { opaqueSecret } from '#test/support/fixtures/envoy-manifests.ts';
import { object } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { portStep } from '#test/support/ports.ts';
import { type Activities, changeSeconds, demandEqual, eventually, within } from './activities.ts';
import type { Namespace } from './namespace.ts';
import { authority as serverAuthority, hosts } from './shop.ts';

const names = (kind: string, length: number): string[] => Array.from({ length }, (_, n) => `${kind}-${n}`);
const [machines, sleepers] = [names('machine', 40), names('sleeper', 10)];
const authority = testAuthority('devices');
/** The client's error depends on how far the handshake has got, and on whether the broker has read all of its data. */
const closedHandshake = [
  'Client network socket disconnected before secure TLS connection was established',
  'read ECONNRESET',
  closedBeforeConnack,
];

export class Devices {
  private readonly namespace: Namespace;
  /** The first proxy's port. */
  private readonly port: number;
  private readonly certificates = new Map<string, KeyedCertificate>();
  private readonly passwordLines = new Map<string, string>();
  private readonly revoked: KeyedCertificate[] = [];
  /** Edits are sent one after the other, so that an earlier list cannot overwrite a later one. */
  private lastEdit: Promise<unknown> = Promise.resolve();

  private constructor(namespace: Namespace, port: number) {
    this.namespace = namespace;
    this.port = port;
  }

  static async install(namespace: Namespace, port: number, storeAddress: string): Promise<Devices> {
    const devices = new Devices(namespace, port);
    for (const name of ['backend', ...machines, ...sleepers]) devices.enrol(name);
    await namespace.create(devices.passwordSecret());
    await namespace.create(
      object('MQTTProxy', 'devices', {
        port,
        useTLS: true,
        certificateRefs: [{ name: 'certificate' }],
        caCertBase64: btoa(authority.ca),
        tls: devices.revocations(),
        passwordFile: { valueFrom: { secretKeyRef: { name: 'devices', key: 'passwords' } } },
        brokerMode: true,
        store: { redis: { address: storeAddress } },
      }),
    );
    for (const proxy of [0, 1]) await devices.untilAdmitted('backend', proxy);
    return devices;
  }

  async run(activities: Activities): Promise<void> {
    await using clients = new AsyncDisposableStack();
    const backend = clients.use(await this.connect('backend', 0));
    const send = (name: string, command: string): Promise<unknown> =>
      backend.client.publishAsync(`commands/${name}`, command, { qos: 1 });
    const connected: Subscriber[] = [];
    for (const [index, name] of machines.entries()) connected.push(clients.use(await this.subscribe(name, index)));
    for (const name of sleepers) await (await this.subscribe(name, 0))[Symbol.asyncDispose]();
    await Promise.all([
      activities.repeat('commands to month-long devices', 0.5, async (round) => {
        const index = round % machines.length;
        const [name = '', device] = [machines[index], connected[index]];
        // These clients never reconnect.
        if (device?.client.connected !== true) throw new Error(`${name} was disconnected`);
        await send(name, `start ${round}`);
        await expectCommands(device, name, [`start ${round}`]);
      }),
      activities.repeat('sleeping devices that get their commands', 2, async (round) => {
        const name = sleepers[round % sleepers.length] ?? '';
        const commands = [`wake ${round}`, `report ${round}`];
        for (const command of commands) await send(name, command);
        await using device = await this.connect(name, Math.floor(round / sleepers.length));
        await expectCommands(device, name, commands);
      }),
      activities.repeat('reissued revocation lists', 13, () => this.publishRevocations()),
      activities.repeat('withdrawn devices that are disconnected in time', 31, (round) => this.enrolAndWithdraw(round)),
    ]);
  }

  private async enrolAndWithdraw(round: number): Promise<void> {
    const [name, proxy] = [`stolen-${round}`, Math.floor(round / 2)];
    const certificate = this.enrol(name);
    await this.edit(() => this.passwordSecret());
    await this.untilAdmitted(name, proxy);
    using device = await lastingMqtt(`mqtts://127.0.0.1:${this.portOf(proxy)}`, this.credentialsOf(name));
    if (round % 2 === 0) {
      this.revoked.push(certificate);
      await this.publishRevocations();
    } else {
      this.passwordLines.delete(name);
      await this.edit(() => this.passwordSecret());
    }
    await within(changeSeconds, `${name} is disconnected`, () => Promise.resolve(device.ending !== null));
    demandEqual(`the end of ${name}`, device.ending ?? '', 'DISCONNECT 0x87');
  }

  private enrol(name: string): KeyedCertificate {
    const certificate = authority.client(name);
    this.certificates.set(name, certificate);
    this.passwordLines.set(name, passwordLine(name, `password of ${name}`));
    return certificate;
  }

  private passwordSecret(): Mapping {
    return opaqueSecret('devices', { passwords: [...this.passwordLines.values()].join('\n') });
  }

  private revocations(): Mapping {
    return { crlBase64: btoa(authority.revocationList(this.revoked)) };
  }

  private publishRevocations(): Promise<unknown> {
    return this.edit(() => object('MQTTProxy', 'devices', { tls: this.revocations() }));
  }

  private edit(patch: () => Mapping): Promise<unknown> {
    return (this.lastEdit = this.lastEdit.then(() => this.namespace.patch(patch())));
  }

  private untilAdmitted(name: string, proxy: number): Promise<void> {
    const isAdmitted = async () => (await connackCode(this.portOf(proxy), this.credentialsOf(name))) === 0;
    return eventually(`the broker admits ${name}`, isAdmitted);
  }

  private async subscribe(name: string, proxy: number): Promise<Subscriber> {
    const device = await this.connect(name, proxy);
    await device.client.subscribeAsync(`commands/${name}`, { qos: 1 });
    return device;
  }

  private connect(name: string, proxy: number): Promise<Subscriber> {
    const session = { clientId: name, clean: false, properties: { sessionExpiryInterval: 3600 } };
    const attempt = () => connectClient(this.portOf(proxy), { ...this.credentialsOf(name), ...session });
    // A new revocation list closes the TLS handshakes that are in progress, so a device tries a second time.
    return attempt().catch((error: unknown) => {
      if (!closedHandshake.includes(messageOf(error))) throw error;
      return attempt();
    });
  }

  private credentialsOf(name: string) {
    const { certificate: cert = '', key = '' } = this.certificates.get(name) ?? {};
    const tls = { protocol: 'mqtts', servername: hosts.site, ca: serverAuthority.ca, cert, key } as const;
    return { ...tls, username: name, password: `password of ${name}` };
  }

  /** Alternates between the proxies, like a load balancer. */
  private portOf(turn: number): number {
    return this.port + (turn % 2) * portStep;
  }
}

async function expectCommands(device: Subscriber, name: string, commands: readonly string[]): Promise<void> {
  const received = await device.take();
  if (received.length < commands.length)
    await eventually(
      `${name} has its commands`,
      async () => received.push(...(await device.take())) >= commands.length,
    );
  demandEqual(`the commands of ${name}`, received.join(), commands.map((text) => `commands/${name} ${text}`).join());
}
