import type { OwnerContent } from '#proxy/common/contract/units/units.ts';

/** An owner without settings of its own, whose longest path wins. */
export function ownerContent(
  listener: string,
  precedence: OwnerContent['precedence'],
  rules: OwnerContent['rules'],
): OwnerContent {
  return {
    listener,
    precedence,
    semantics: 'longest',
    rules,
    ipFilter: null,
    xForwardedFor: false,
    clientMaxBodySize: -1,
    before: null,
    after: null,
    fallthrough: nothingFallsThrough,
    accessLogFormat: '',
  };
}

/** Shared by all owners to save memory. */
const nothingFallsThrough = { beforePipeline: false, pipeline: false };
