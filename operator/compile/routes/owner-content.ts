import type { OwnerContent } from '#proxy/common/contract/units/units.ts';

/** The content of an owner unit with default settings. Among its rules, the longest matching path gets a request. */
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
