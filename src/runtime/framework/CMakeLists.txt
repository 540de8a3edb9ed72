p2p_folder(framework)
