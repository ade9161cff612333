apiVersion: gateway.networking.k8s.io/v1
date: '2027-01-01T04:08:32Z'
gatewayAPIChannel: experimental
gatewayAPIVersion: v1.7.1
implementation:
  contact:
    - https://github.com/easegress-io/easegress/issues
  organization: megaease
  project: easegress
  url: https://github.com/easegress-io/easegress
  version: 0.7.0
kind: ConformanceReport
mode: default
profiles:
  - core:
      result: success
      statistics:
        Failed: 0
        Passed: 40
        Skipped: 0
    extended:
      result: success
      statistics:
        Failed: 0
        Passed: 63
        Skipped: 0
      supportedFeatures:
        - BackendTLSPolicy
        - BackendTLSPolicySANValidation
        - GatewayAddressEmpty
        - GatewayAddressRoutability
        - GatewayAddressRoutabilityCluster
        - GatewayBackendClientCertificate
        - GatewayFrontendClientCertificateValidation
        - GatewayFrontendClientCertificateValidationInsecureFallback
        - GatewayHTTPListenerIsolation
        - GatewayHTTPSListenerDetectMisdirectedRequests
        - GatewayInfrastructure
        - GatewayListenerFilters
        - GatewayPort8080
        - GatewayStaticAddresses
        - HTTPRoute303RedirectStatusCode
        - HTTPRoute307RedirectStatusCode
        - HTTPRoute308RedirectStatusCode
        - HTTPRouteBackendProtocolH2C
        - HTTPRouteBackendProtocolWebSocket
        - HTTPRouteBackendRequestHeaderModification
        - HTTPRouteBackendTimeout
        - HTTPRouteBackendURLRewrite
        - HTTPRouteCORS
        - HTTPRouteDestinationPortMatching
        - HTTPRouteExternalAuth
        - HTTPRouteExternalAuthForwardBody
        - HTTPRouteExternalAuthHTTP
        - HTTPRouteHostRewrite
        - HTTPRouteMethodMatching
        - HTTPRouteNamedRouteRule
        - HTTPRouteParentRefPort
        - HTTPRoutePathRedirect
        - HTTPRoutePathRewrite
        - HTTPRoutePortRedirect
        - HTTPRouteQueryParamMatching
        - HTTPRouteRequestMirror
        - HTTPRouteRequestMultipleMirrors
        - HTTPRouteRequestPercentageMirror
        - HTTPRouteRequestTimeout
        - HTTPRouteResponseHeaderModification
        - HTTPRouteRetryCodes
        - HTTPRouteRetryConnectionError
        - HTTPRouteSchemeRedirect
        - ListenerSet
      unsupportedFeatures:
        - ClusterTrustBundle
        - GatewayRouteHostnameIntersectionPrecedence
    name: GATEWAY-HTTP
    summary: Core tests succeeded. Extended tests succeeded.
  - core:
      result: success
      statistics:
        Failed: 0
        Passed: 17
        Skipped: 0
    extended:
      result: success
      statistics:
        Failed: 0
        Passed: 12
        Skipped: 0
      supportedFeatures:
        - BackendTLSPolicy
        - BackendTLSPolicySANValidation
        - GatewayAddressEmpty
        - GatewayAddressRoutability
        - GatewayAddressRoutabilityCluster
        - GatewayBackendClientCertificate
        - GatewayFrontendClientCertificateValidation
        - GatewayFrontendClientCertificateValidationInsecureFallback
        - GatewayHTTPListenerIsolation
        - GatewayHTTPSListenerDetectMisdirectedRequests
        - GatewayInfrastructure
        - GatewayListenerFilters
        - GatewayPort8080
        - GatewayStaticAddresses
        - ListenerSet
      unsupportedFeatures:
        - ClusterTrustBundle
        - GatewayRouteHostnameIntersectionPrecedence
    name: GATEWAY-GRPC
    summary: Core tests succeeded. Extended tests succeeded.
  - core:
      result: success
      statistics:
        Failed: 0
        Passed: 21
        Skipped: 0
    extended:
      result: success
      statistics:
        Failed: 0
        Passed: 17
        Skipped: 0
      supportedFeatures:
        - BackendTLSPolicy
        - BackendTLSPolicySANValidation
        - GatewayAddressEmpty
        - GatewayAddressRoutability
        - GatewayAddressRoutabilityCluster
        - GatewayBackendClientCertificate
        - GatewayFrontendClientCertificateValidation
        - GatewayFrontendClientCertificateValidationInsecureFallback
        - GatewayHTTPListenerIsolation
        - GatewayHTTPSListenerDetectMisdirectedRequests
        - GatewayInfrastructure
        - GatewayListenerFilters
        - GatewayPort8080
        - GatewayStaticAddresses
        - ListenerSet
        - TLSRouteModeMixed
        - TLSRouteModeTerminate
      unsupportedFeatures:
        - ClusterTrustBundle
        - GatewayRouteHostnameIntersectionPrecedence
    name: GATEWAY-TLS
    summary: Core tests succeeded. Extended tests succeeded.
  - core:
      result: success
      statistics:
        Failed: 0
        Passed: 20
        Skipped: 0
    extended:
      result: success
      statistics:
        Failed: 0
        Passed: 11
        Skipped: 0
      supportedFeatures:
        - GatewayAddressEmpty
        - GatewayAddressRoutability
        - GatewayAddressRoutabilityCluster
        - GatewayBackendClientCertificate
        - GatewayFrontendClientCertificateValidation
        - GatewayFrontendClientCertificateValidationInsecureFallback
        - GatewayHTTPListenerIsolation
        - GatewayHTTPSListenerDetectMisdirectedRequests
        - GatewayInfrastructure
        - GatewayListenerFilters
        - GatewayPort8080
        - GatewayStaticAddresses
        - ListenerSet
        - TCPRoute
      unsupportedFeatures:
        - ClusterTrustBundle
        - GatewayRouteHostnameIntersectionPrecedence
    name: GATEWAY-TCP
    summary: Core tests succeeded. Extended tests succeeded.
  - core:
      result: success
      statistics:
        Failed: 0
        Passed: 21
        Skipped: 0
    extended:
      result: success
      statistics:
        Failed: 0
        Passed: 11
        Skipped: 0
      supportedFeatures:
        - GatewayAddressEmpty
        - GatewayAddressRoutability
        - GatewayAddressRoutabilityCluster
        - GatewayBackendClientCertificate
        - GatewayFrontendClientCertificateValidation
        - GatewayFrontendClientCertificateValidationInsecureFallback
        - GatewayHTTPListenerIsolation
        - GatewayHTTPSListenerDetectMisdirectedRequests
        - GatewayInfrastructure
        - GatewayListenerFilters
        - GatewayPort8080
        - GatewayStaticAddresses
        - ListenerSet
        - UDPRoute
      unsupportedFeatures:
        - ClusterTrustBundle
        - GatewayRouteHostnameIntersectionPrecedence
    name: GATEWAY-UDP
    summary: Core tests succeeded. Extended tests succeeded.
succeededProvisionalTests:
  - BackendTLSPolicyPreserveForeignStatus
  - GatewayPreserveForeignConditions
  - HTTPRouteBackendURLRewrite
  - HTTPRoutePreserveForeignStatus
  - HTTPRouteRetryWithBackendTimeout
  - HTTPRouteRetryWithRequestTimeout
