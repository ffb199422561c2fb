package accessunit

// CheckSPS is for the fuzz targets.
var CheckSPS = checkSPS
