// The annotation by which Ingresses and Gateways ask an AutoCertManager for certificates.

export const autoCertAnnotation = 'easegress.megaease.com/auto-cert';

/** `true`, or the name of a manager. Null if the annotation is missing or `false`. */
export function autoCertOf(annotations: Readonly<Record<string, string>> | undefined): string | null {
  const value = annotations?.[autoCertAnnotation]?.trim().toLowerCase() ?? '';
  return value === '' || value === 'false' ? null : value;
}
