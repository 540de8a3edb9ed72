find_package(LibArchive REQUIRED)
p2p_folder(deploy
  HEADERS ignore_rules.hpp package.hpp package_fetches.hpp package_store.hpp package_versions.hpp service_folders.hpp service_versions.hpp
    deployment.hpp deployment_store.hpp rollout.hpp service_keeper.hpp service_report.hpp
    deployment_page.hpp deployment_plan.hpp disk_full.hpp fleet.hpp folder_edits.hpp
  SOURCES ignore_rules.cpp package.cpp package_fetches.cpp package_store.cpp package_versions.cpp service_folders.cpp unpack_package.cpp
    deployment.cpp deployment_store.cpp rollout.cpp service_keeper.cpp service_report.cpp
    deployment_page.cpp deployment_plan.cpp folder_edits.cpp
  TESTS ignore_rules_test.cpp package_fetches_test.cpp package_versions_test.cpp package_store_test.cpp package_test.cpp service_folders_test.cpp
    deployment_test.cpp deployment_store_test.cpp rollout_test.cpp service_keeper_test.cpp service_report_test.cpp
    deployment_plan_test.cpp)
target_link_libraries(p2p_deploy PUBLIC fmt::fmt)
target_link_libraries(p2p_deploy PRIVATE LibArchive::LibArchive)
if(BUILD_TESTING)
  target_link_libraries(p2p_deploy_test PRIVATE LibArchive::LibArchive)
endif()
