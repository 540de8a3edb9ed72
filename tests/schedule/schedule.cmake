# Roughly how many seconds the longer tests take, so that ctest starts the longest first, also in a fresh tree. It orders the
# others by their last run. List a test here if it takes more than 10 seconds.
function(takes seconds)
  set_tests_properties(${ARGN} PROPERTIES COST ${seconds})
endfunction()

# The same for the part `slow`, which `./run test` leaves out. Every feature keeps a test outside this part.
# Also list a slow test in areas.toml, from which --ci chooses.
function(slow seconds)
  set_tests_properties(${ARGN} PROPERTIES COST ${seconds} LABELS slow)   # ctest adds to the labels
  set_tests_properties(${ARGN} PROPERTIES ENVIRONMENT_MODIFICATION P2P_NEEDS_REAL_ROOT=set:1)   # see testbed/user_namespace.py
endfunction()

takes(35 simulation.store simulation.services)
takes(30 mcp api.calls demo guide.web-pages system)
takes(20 apply.access sso.expiry api.background api.rights api.long_calls)
takes(10 cli.config_shown host.node_sdk_conformance host.node_sdk_process)
takes(60 access)
takes(20 gossip api.drain cli.events cluster api.exclusive)
takes(15 api.broadcast api.lists api.routes cli.call cli.facts cli.history cli.look cli.problems cli.trial
  guide.deploy-services guide.first-steps network.upgrade)
takes(10 api.host_python api.metrics api.privilege api.trace_export cli.patch_clients cli.python_client cli.selection cli.terminal
  guide.cluster guide.service-health guide.services-in-other-languages network.revocation)

slow(200 api.deploy browser.dashboard network.quorum)
slow(15 choose_tests passed_parts check_tidy)   # they test the tools, not the program
slow(15 docs phrases shellcheck sdk_budget)      # and these the repository
slow(100 host.python_sdk)
slow(40 network.quorum_history cli.hints package.install guide.README.ru)
slow(60 browser.problems network.ending_access)
slow(150 network.dial_out_faults network.quorum_failover)
slow(120 network.quorum_etcd)
slow(40 network.quorum_burst)
slow(40 network.store_etcd network.store_flood network.store_moves)
slow(40 network.stranded network.simultaneous_changes)
slow(80 network.views)
slow(65 network.service_store)
slow(220 network.seeded)
slow(30 network.work_queue)
slow(40 cli.stubs cli.stubs_schemas)
slow(30 api.fleet_kits api.map api.service_page)
slow(45 api.host_nodejs api.nodejs_releases)
slow(15 api.store_kits network.store_library network.store_pages)
slow(120 api.services network.dial_out network.job_faults network.vars)
slow(90 api.cache_redis_refusals api.hostile api.service_toml hosting network.going_back network.standby network.wait_offline)
slow(60 api.host_packages api.reload_storm api.threads_reload api.watchdog network.addresses network.deploy
  network.inventory network.moved)
slow(60 network.lost_connections)
slow(40 apply.doubts network.outliving_calls)
slow(110 network.program_failures)
slow(45 cli.jobs api.catalogue api.cluster api.cluster_join api.health_routing api.service_events api.host_cpp api.host_reload api.threads
  guide.write-a-service network.ca_rotation network.doctor network.expired python simulation)
slow(30 api.host_limits api.memory api.out_of_memory api.repeat api.secret_rotation api.stop api.stream format load.mixed
  network.certificates network.remove network.restart network.restore network.rules)
slow(190 network.availability network.writer_cut)
slow(60 network.quorum_exclusive)
slow(110 api.health_checks network.power_cut)
slow(30 api.config_set api.program_updates browser.jobs guide.watch-certificates network.masking network.quorum_jobs)
slow(135 network.exclusive)
slow(120 network.failover)
slow(100 api.schedules network.service_problems network.notify network.schedules)
slow(70 network.stalled_disk)
slow(50 network.store_disk)
slow(20 network.store_space)
slow(100 network.store_followers)
slow(55 network.endpoints)
slow(90 network.grants)
slow(20 api.grants)
slow(50 api.receivers api.notify network.disk_reserve network.large_inventory network.runbooks openapi.tools)
slow(50 network.notify_handover network.program_rollouts)
slow(25 api.notify_refusals network.first_visit)
slow(20 api.leftovers api.outside_http)
slow(20 api.cluster_figures api.events api.examples api.host_crash api.system network.audit network.channels
  network.full_disk network.invitation)
slow(15 network.admin_routes network.quoted_secrets)
slow(20 browser.job_pages browser.notifications browser.programs api.program_requirements)
slow(15 api.vars api.cache api.cluster_logs api.config api.framing api.logs browser.bundle network.packages)
slow(35 network.store_backup)
slow(25 network.large_packages)
slow(10 api.isolated_calls network.isolated_calls)
slow(10 network.connections api.host_hostile network.python_failover)
slow(30 cli.python_deploy network.python_discovery)
slow(25 network.absent_machines network.dry_run)
slow(60 sso.login sso.cluster)
slow(100 browser.sso)
slow(40 sso.rights network.audit_changes)
slow(20 sso.command_line apply.schemas apply.runbooks)
slow(60 apply.cluster apply.interruptions apply.seeded apply.deployments)
slow(90 apply.program_edits)
slow(35 apply.settings apply.vars)
slow(45 api.jobs cli.shell mcp.cluster network.dial_out_trust network.labels)
slow(30 api.cache_redis api.moving_service cli.cp cli.develop cli.run_as cli.run_output cli.var_types network.service_impact)

# On a small share of a core, a change among five coordinators misses its time limit, and a short lease expires.
set_tests_properties(network.quorum network.quorum_burst network.failover network.store_flood PROPERTIES PROCESSORS 2)

# Estimates, for the order within the part `machines` and for the time budget of --ci.
takes(400 machines.ansible machines.availability machines.availability_fixed)
takes(200 machines.going_back machines.quorum machines.reboot machines.ssh_setup machines.units machines.upgrade)
takes(120 machines.prometheus)
takes(170 machines.programs)
takes(60 machines.ssh_habits machines.patch_lists machines.program_guide machines.program_files)
takes(30 machines.rebuild machines.store_upgrade machines.endpoints)
takes(110 machines.accounts_services)
takes(90 machines.healing machines.program_endings)
takes(60 machines.adoption machines.program_reports machines.accounts_hosting)
takes(20 machines.accounts_moving)
takes(30 machines.accounts machines.accounts_recovery)
