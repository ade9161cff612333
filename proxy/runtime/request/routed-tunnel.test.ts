import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { testPeer } from '#test/support/harness/pipeline-deps.ts';
import { answer, RequestWorld } from '#test/support/gateway/request-world.ts';
import { ScriptedExchange } from '#test/support/harness/scripted-exchange.ts';

class TunnelExchange extends ScriptedExchange {
  override readonly tunnel = new BodyProbe();
}

function ask(world: RequestWorld, target: string): TunnelExchange {
  const headers = HeaderList.of(['Host', 'a.test'], ['Upgrade', 'websocket']);
  const exchange = new TunnelExchange({
    head: { method: 'GET', target, authority: 'a.test', scheme: 'http', headers },
    peer: testPeer,
  });
  world.handler(exchange);
  return exchange;
}

describe('a tunnel', () => {
  it('holds no pipeline once it is open, and its record names the pipeline that it came through', () => {
    const body = new BodyProbe();
    const world = new RequestWorld({ scripts: { main: answer(101, '', body) } });
    const pipeline = world.slotOf('pipeline/default/main').current;
    ask(world, '/');
    expect(pipeline?.uses).toBe(1);
    body.sink?.end(null);
    expect(pipeline?.uses).toBe(1);
    expect(world.record).toMatchObject({ status: 101, pipeline: 'pipeline/default/main', error: null });
  });

  it('holds its pipeline like any request if it is refused', () => {
    const body = new BodyProbe();
    const world = new RequestWorld({ scripts: { main: answer(403, '', body) } });
    const pipeline = world.slotOf('pipeline/default/main').current;
    ask(world, '/');
    expect(pipeline?.uses).toBe(2);
    body.sink?.end(null);
    expect(pipeline?.uses).toBe(1);
  });
});
