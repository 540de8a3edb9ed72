p2p_folder(root_helper)
# The program runs as root, so it links only the C and C++ libraries. Of base it uses one header and p2p_spawn.
set_target_properties(p2p_root_helper PROPERTIES INTERFACE_LINK_LIBRARIES p2p_spawn)
target_include_directories(p2p_root_helper PUBLIC ${PROJECT_SOURCE_DIR}/src/core)

add_executable(p2p_as_root main.cpp)
target_compile_options(p2p_as_root PRIVATE $<TARGET_PROPERTY:p2p_options,INTERFACE_COMPILE_OPTIONS>)
target_link_libraries(p2p_as_root PRIVATE p2p_root_helper)
add_dependencies(p2p_admin p2p_as_root)   # the node looks for it in its own folder
