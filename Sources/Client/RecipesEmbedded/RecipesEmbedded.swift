// Re-export the recipes and the client, so that a service needs only `import RecipesEmbedded`.
@_exported public import ConclaveServerCore
@_exported public import Recipes
