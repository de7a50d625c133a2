# Temporal's dynamic configuration. Myriarch needs no setting here, but the server expects the file.
{}
