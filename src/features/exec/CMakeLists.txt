p2p_folder(exec)
target_link_libraries(p2p_exec PRIVATE fmt::fmt)
