// Selects the server for the third-party client tests. Running them against etcd verifies the tests themselves.
import { PRODUCTS, type Product } from "../../support/cluster/member-process.ts";

/** Returns the value of KEELSON_TEST_PRODUCT, which defaults to "keelson". */
export function productUnderTest(): Product {
  const wanted = process.env["KEELSON_TEST_PRODUCT"] ?? "keelson";
  const product = PRODUCTS.find((one) => one === wanted);
  if (product === undefined) throw new Error(`KEELSON_TEST_PRODUCT is "${wanted}"; allowed: ${PRODUCTS.join(", ")}`);
  return product;
}
