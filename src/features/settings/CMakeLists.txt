p2p_folder(settings)
