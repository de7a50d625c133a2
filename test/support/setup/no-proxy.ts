/**
 * Removes the machine's proxy variables, so that they cannot affect results. A test that needs a proxy sets its own.
 */
for (const name of Object.keys(process.env))
  if (/^(https?|no|grpc)_proxy$/i.test(name)) Reflect.deleteProperty(process.env, name);
