/// What a shell offers for a word of the command line when the user presses Tab.
package enum Offer: Hashable, Sendable {
    case nothing
    case words([String])
    case files
    case directories
}
