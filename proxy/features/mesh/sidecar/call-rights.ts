// Judges a running call again by the rules of the sidecar's incoming port.

import { isForbiddingPipeline } from '#proxy/common/contract/units/names.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { RouteMatch } from '#proxy/router/route-match.ts';
import type { CallJudge } from '#proxy/runtime/request/listener-runtime.ts';
import type { Hosts } from '#proxy/runtime/worker/routes.ts';

export function judgeByRules(hosts: Hosts): CallJudge {
  return (head, { address }) => {
    const match = new RouteMatch<PipelineInstance>();
    const refusal = hosts.route(hosts.choose(head.destination ?? head.authority), head, address, match);
    const caller = head.caller ?? 'callers without a certificate';
    if (refusal !== null) return `the service no longer admits ${caller}`;
    const isForbidden = isForbiddingPipeline(match.slot?.name ?? '');
    return isForbidden ? `\`allow\` no longer covers the method and path for ${caller}` : null;
  };
}
