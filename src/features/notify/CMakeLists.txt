p2p_folder(notify)
target_link_libraries(p2p_notify PRIVATE fmt::fmt)
