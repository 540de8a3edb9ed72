p2p_folder(shell)
target_link_libraries(p2p_shell PRIVATE fmt::fmt)
