find_package(prometheus-cpp CONFIG REQUIRED COMPONENTS core)
p2p_folder(telemetry)
target_link_libraries(p2p_telemetry PRIVATE prometheus-cpp::core)
