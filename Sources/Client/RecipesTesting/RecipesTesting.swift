// Re-export the client, the server and the shared value types, so that a test needs only `import RecipesTesting` for
// them.
@_exported public import ConclaveClient
@_exported public import ConclaveCore
@_exported public import ConclaveServer
