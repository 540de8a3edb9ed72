p2p_folder(service_store)
target_link_libraries(p2p_service_store PRIVATE fmt::fmt)
