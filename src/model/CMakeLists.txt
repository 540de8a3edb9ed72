p2p_folder(model
  HEADERS call.hpp caller.hpp token_origin.hpp revocations.hpp error_table.hpp failure_rule.hpp maintenance.hpp may_have_run.hpp method_path.hpp page_path.hpp record_methods.hpp protocol_level.hpp job_start.hpp byte_rows.hpp trace_context.hpp
  SOURCES byte_rows.cpp call.cpp caller.cpp token_origin.cpp revocations.cpp error_table.cpp failure_rule.cpp may_have_run.cpp method_path.cpp page_path.cpp trace_context.cpp
  TESTS call_test.cpp caller_test.cpp revocations_test.cpp error_table_test.cpp failure_rule_test.cpp may_have_run_test.cpp method_path_test.cpp page_path_test.cpp trace_context_test.cpp)
