p2p_folder(library_host)

add_executable(p2p_service_host main.cpp)
p2p_batched(p2p_service_host)
target_link_libraries(p2p_service_host PRIVATE p2p_library_host)
set_target_properties(p2p_service_host PROPERTIES BUILD_RPATH "$ORIGIN")
