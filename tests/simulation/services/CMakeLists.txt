# The head of main.cpp says what it checks.
add_executable(p2p_service_simulation main.cpp boot_clock.cpp data_folders.cpp data_simulation.cpp data_story.cpp deployer.cpp drains.cpp
  faults.cpp host.cpp loader.cpp placement_story.cpp process.cpp releases.cpp restart_jobs.cpp rules.cpp scripted_instance.cpp
  stateful_story.cpp variable_setter.cpp versions.cpp view.cpp world.cpp)
target_link_libraries(p2p_service_simulation PRIVATE p2p_testing_cluster p2p_deploy p2p_jobs p2p_leases p2p_vars p2p_system)
p2p_precompiled(p2p_service_simulation features cold ${P2P_COLD_FLAGS})
target_include_directories(p2p_service_simulation PRIVATE ${PROJECT_SOURCE_DIR})
add_test(NAME simulation.services COMMAND p2p_service_simulation)
add_test(NAME simulation.stateful COMMAND p2p_service_simulation --stateful)
set_tests_properties(simulation.services simulation.stateful PROPERTIES LABELS simulation TIMEOUT 900)
p2p_long_test(simulation.services.long 7200 p2p_service_simulation --long)
set_property(TEST simulation.services.long APPEND PROPERTY LABELS simulation)
