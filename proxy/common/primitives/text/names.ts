// Object names. Kubernetes enforces DNS-1123; objects from files may have any name that Easegress accepts.

const objectName = /^[\p{L}0-9\-_.~]{1,253}$/u;

export function isObjectName(name: string): boolean {
  return objectName.test(name);
}
