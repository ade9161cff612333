// The features that a GatewayClass lists in its status. The conformance suite runs the tests of each listed feature.

const ofEveryClass = [
  'BackendTLSPolicy',
  'BackendTLSPolicySANValidation',
  'GRPCRoute',
  'GRPCRouteNamedRouteRule',
  'Gateway',
  'GatewayBackendClientCertificate',
  'GatewayFrontendClientCertificateValidation',
  'GatewayFrontendClientCertificateValidationInsecureFallback',
  'GatewayHTTPListenerIsolation',
  'GatewayHTTPSListenerDetectMisdirectedRequests',
  'HTTPRoute',
  'HTTPRoute303RedirectStatusCode',
  'HTTPRoute307RedirectStatusCode',
  'HTTPRoute308RedirectStatusCode',
  'HTTPRouteBackendProtocolH2C',
  'HTTPRouteBackendProtocolWebSocket',
  'HTTPRouteBackendRequestHeaderModification',
  'HTTPRouteBackendTimeout',
  'HTTPRouteCORS',
  'HTTPRouteDestinationPortMatching',
  'HTTPRouteHostRewrite',
  'HTTPRouteMethodMatching',
  'HTTPRouteNamedRouteRule',
  'HTTPRouteParentRefPort',
  'HTTPRoutePathRedirect',
  'HTTPRoutePathRewrite',
  'HTTPRoutePortRedirect',
  'HTTPRouteQueryParamMatching',
  'HTTPRouteRequestMirror',
  'HTTPRouteRequestMultipleMirrors',
  'HTTPRouteRequestPercentageMirror',
  'HTTPRouteRequestTimeout',
  'HTTPRouteResponseHeaderModification',
  'HTTPRouteRetryConnectionError',
  'HTTPRouteSchemeRedirect',
  'ListenerSet',
  'ReferenceGrant',
  'TCPRoute',
  'TLSRoute',
  'TLSRouteModeMixed',
  'TLSRouteModeTerminate',
  'UDPRoute',
];

/** These features need a Service for each Gateway. */
const withOwnAddresses = ['GatewayAddressEmpty', 'GatewayPort8080', 'GatewayStaticAddresses'];

/** Gateway API 1.7 has dropped these names. */
const before17 = ['HTTPRouteRetry', 'HTTPRouteRetryBackendTimeout'];

const since17 = [
  'GRPCRouteRequestHeaderModifier',
  'GatewayListenerFilters',
  'HTTPRouteBackendURLRewrite',
  'HTTPRouteExternalAuth',
  'HTTPRouteExternalAuthForwardBody',
  'HTTPRouteExternalAuthHTTP',
  'HTTPRouteRetryCodes',
];

const withOwnAddressesSince17 = ['GatewayAddressRoutability', 'GatewayAddressRoutabilityCluster'];

interface Abilities {
  readonly ownAddresses: boolean;
  /** Some namespaces get a Service for each Gateway. */
  readonly hasAliases: boolean;
  /** The CRDs are of version 1.7 or later. */
  readonly has17: boolean;
}

/** Sorted by name, as the specification requires. */
export function supportedFeatures({ ownAddresses, hasAliases, has17 }: Abilities): readonly string[] {
  const own = [
    ...withOwnAddresses,
    ...(hasAliases ? ['GatewayInfrastructure'] : []),
    ...(has17 ? withOwnAddressesSince17 : []),
  ];
  return [...ofEveryClass, ...(has17 ? since17 : before17), ...(ownAddresses ? own : [])].toSorted();
}
