p2p_folder(events)
target_link_libraries(p2p_events PRIVATE fmt::fmt)
