p2p_folder(vars)
target_link_libraries(p2p_vars PRIVATE fmt::fmt)
