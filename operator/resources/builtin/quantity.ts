// Kubernetes quantities, such as `128Mi` and `500m` (k8s.io/apimachinery/pkg/api/resource).

const factors: Readonly<Record<string, number>> = {
  n: 1e-9,
  u: 1e-6,
  m: 1e-3,
  '': 1,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  P: 1e15,
  E: 1e18,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
  Pi: 2 ** 50,
  Ei: 2 ** 60,
};

/** The amount in bytes or cores. Null if it is negative or not a quantity. */
export function parseQuantity(quantity: unknown): number | null {
  if (typeof quantity !== 'number' && (typeof quantity !== 'string' || quantity.length > 64)) return null;
  const [, digits, suffix = ''] =
    /^\+?((?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d{1,2})?)([A-Za-z]{0,2})$/.exec(String(quantity)) ?? [];
  const factor = factors[suffix];
  return digits === undefined || factor === undefined ? null : Number(digits) * factor;
}
