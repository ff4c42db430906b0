// Swift calls nothing of this target; the linker does.
