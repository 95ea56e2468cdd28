// The product that the tests with unmodified clients run against: Keelson, or etcd itself, which validates the tests.
import { PRODUCTS, type Product } from "../../support/cluster/member-process.ts";

/** KEELSON_TEST_PRODUCT, or keelson. */
export function productUnderTest(): Product {
  const wanted = process.env["KEELSON_TEST_PRODUCT"] ?? "keelson";
  const product = PRODUCTS.find((one) => one === wanted);
  if (product === undefined) throw new Error(`KEELSON_TEST_PRODUCT is "${wanted}"; allowed: ${PRODUCTS.join(", ")}`);
  return product;
}
