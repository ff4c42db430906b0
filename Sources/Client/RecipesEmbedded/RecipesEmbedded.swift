// Re-export the recipes and the client, so that a service needs only `import RecipesEmbedded`.
@_exported public import ConclaveConsensus
@_exported public import ConclaveStorage
@_exported public import Recipes
