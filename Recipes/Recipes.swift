// Re-export the client and the protocol's value types, so that users need only `import Recipes`.
@_exported public import ConclaveClient
@_exported public import ConclaveCore
