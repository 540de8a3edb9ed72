p2p_folder(runner)

add_executable(p2p_runner_program main.cpp)
p2p_batched(p2p_runner_program)
target_link_libraries(p2p_runner_program PRIVATE p2p_runner)
# One runs beside each service, so it loads as little as possible.
target_link_options(p2p_runner_program PRIVATE LINKER:--gc-sections,--as-needed)
set_target_properties(p2p_runner_program PROPERTIES OUTPUT_NAME p2p_runner BUILD_RPATH "$ORIGIN")
add_dependencies(p2p_admin p2p_runner_program)
