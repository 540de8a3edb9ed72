p2p_folder(bridge
  HEADERS awaited_methods.hpp broadcast.hpp routed_broadcast.hpp broadcast_options.hpp call_router.hpp catalogue_view.hpp
    routed_call.hpp node_selector.hpp placement.hpp remote_caller.hpp routed_remote_call.hpp retry_budget.hpp
    service_bridge.hpp target.hpp name_ranges.hpp
  SOURCES awaited_methods.cpp broadcast.cpp routed_broadcast.cpp broadcast_options.cpp call_router.cpp catalogue_view.cpp
    node_selector.cpp placement.cpp routed_remote_call.cpp service_bridge.cpp target.cpp name_ranges.cpp
  TESTS awaited_methods_test.cpp broadcast_options_test.cpp broadcast_test.cpp catalogue_view_test.cpp node_selector_test.cpp
    routed_remote_call_test.cpp retry_budget_test.cpp service_bridge_test.cpp target_test.cpp name_ranges_test.cpp)
